# The settings of tests/docs/site/run. build.py adds the directories and the navigation.
site_name: little_raft
strict: true
use_directory_urls: false
extra_css: [site.css]

theme:
  name: material
  font: false # The theme would load its fonts from the Internet.
  features: [navigation.tabs, navigation.sections]

plugins:
  - search:
      # A search for "poll" should also find "Replica::poll()". Flags have the hyphen U+2011; see search_index.py.
      separator: '[^\w&\u2011]+'

markdown_extensions:
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # The same anchors as on GitHub.
  - pymdownx.tasklist: {custom_checkbox: true}
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        # A diagram must be a <div>, because for a <pre> the theme would load its own Mermaid from the Internet.
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_div_format ''}
