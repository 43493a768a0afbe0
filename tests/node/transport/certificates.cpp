// The files of a TLS context, the authorities that a certificate is traced to, and what is said of
// its expiry.
//
// Group: node
// Labels: slow nightly_only
#include <fstream>

#include "little_raft/node/transport/endpoint.hpp"
#include "tests/node/fixtures/authority.hpp"
#include "tests/node/fixtures/scratch.hpp"
#include "tests/node/fixtures/shortage.hpp"

namespace {

using namespace little_raft::node;
using namespace little_raft::node::detail;
using detail::CertificateFacts, detail::CertificateFiles, detail::CertificateWatcher;
using namespace certificate_tests;

struct WrittenFiles {
    /// The chain begins with the replica's own certificate.
    WrittenFiles(const Chain& authorities, const Chain& chain) { write(authorities, chain); }

    void write(const Chain& authorities, const Chain& chain) const {
        write_certificates(files.ca, authorities);
        write_certificates(files.certificate, chain);
        write_key(files.key, chain.front()->key.get());
    }

    asio::ssl::context load() const {
        asio::ssl::context context = detail::make_context_for_certificates();
        files.load_into(context);
        return context;
    }
    CertificateFacts facts() const {
        asio::ssl::context context = load();
        return CertificateFacts(context);
    }

    Scratch scratch;
    CertificateFiles files{scratch.path + "/ca", scratch.path + "/certificate",
                           scratch.path + "/key"};
};

bool is_accepted(const Chain& authorities, const Chain& chain) {
    return WrittenFiles(authorities, chain).facts().refusal.empty();
}

}  // namespace

TEST_CASE("certificate_is_traced_to_any_authority_of_the_file") {
    const Issued root("root", {.is_authority = true}), ours("ours", {&root, true}),
        neighbours("neighbours", {&root, true});
    const Issued own("replica", {&ours}), of_root("replica", {&root}),
        of_neighbours("replica", {&neighbours}), unsigned_by_any("replica", {});
    CHECK(is_accepted({&ours}, {&own}));
    CHECK(is_accepted({&root}, {&own, &ours}));
    CHECK(!is_accepted({&root}, {&own}));
    CHECK(!is_accepted({&ours}, {&of_root, &root}));
    CHECK(!is_accepted({&ours}, {&of_neighbours, &neighbours, &root}));
    CHECK(!is_accepted({&ours}, {&unsigned_by_any}));
    for (const char* purposes : {"serverAuth", "clientAuth"}) {
        const Issued one_sided("replica", {.by = &ours, .purposes = purposes});
        CHECK(!is_accepted({&ours}, {&one_sided}));
    }
}

TEST_CASE("certificate_of_an_expired_authority_is_refused") {
    const Issued root("root", {.is_authority = true}), old_root("old", {nullptr, true, -9, -2});
    const Issued expired("expired", {&root, true, -9, -2}), below_old("below", {&old_root, true});
    const Issued of_expired("replica", {&expired}), of_below_old("replica", {&below_old});
    CHECK(!is_accepted({&expired}, {&of_expired}));
    CHECK(!is_accepted({&below_old, &old_root}, {&of_below_old}));
    CHECK(is_accepted({&below_old}, {&of_below_old}));
}

TEST_CASE("certificate_finds_its_authority_among_namesakes") {
    const Issued first("same", {nullptr, true, -1, 300}), second("same", {nullptr, true, -1, 100}),
        third("same", {nullptr, true, -1, 200}), unknown("same", {nullptr, true});
    for (const Issued* issuer : {&first, &second, &third, &unknown}) {
        const Issued own("replica", {issuer});
        const CertificateFacts facts = WrittenFiles({&first, &second, &third}, {&own}).facts();
        CHECK(facts.refusal.empty() == (issuer != &unknown));
        if (issuer == &unknown) continue;
        CHECK(facts.valid_until == issuer->until);
        CHECK(ERR_peek_error() == 0);
    }
    ERR_clear_error();
}

TEST_CASE("authority_covers_its_own_key_and_the_authorities_that_it_has_issued") {
    const Issued root("root", {.is_authority = true}), ours("ours", {&root, true}),
        sibling("sibling", {&root, true}), namesake("root", {.is_authority = true});
    const auto covers = [](const Issued& one, const Issued& other) {
        return detail::covers(one.certificate.get(), other.certificate.get());
    };
    CHECK(covers(root, root));
    CHECK(covers(ours, ours));
    CHECK(covers(root, ours));
    CHECK(!covers(ours, root));
    CHECK(!covers(ours, sibling));
    CHECK(!covers(root, namesake));
    CHECK(ERR_peek_error() == 0);
}

TEST_CASE("certificate_lasts_as_long_as_the_first_of_its_chain_to_expire") {
    for (const long days_of_authority : {10, 1000}) {
        const Issued authority("authority", {nullptr, true, -7, days_of_authority});
        const Issued own("replica", {&authority});
        const Issued& first = days_of_authority == 10 ? authority : own;
        const CertificateFacts facts = WrittenFiles({&authority}, {&own}).facts();
        CHECK(facts.valid_from == first.from);
        CHECK(facts.valid_until == first.until);
        CHECK(facts.is_valid_now);
        for (const long from_day : {-3, 1}) {
            const Issued untimely("replica", {&authority, false, from_day, from_day + 2});
            CHECK(!WrittenFiles({&authority}, {&untimely}).facts().is_valid_now);
        }
    }
}

TEST_CASE("certificate_files_name_the_one_that_is_at_fault") {
    const Issued authority("authority", {.is_authority = true}), own("replica", {&authority});
    for (const auto file :
         {&CertificateFiles::ca, &CertificateFiles::certificate, &CertificateFiles::key})
        for (const std::string_view fault : {"missing", "empty", "garbage"}) {
            const WrittenFiles written({&authority}, {&own});
            const std::string& path = written.files.*file;
            std::filesystem::remove(path);
            if (fault != "missing") std::ofstream(path) << (fault == "empty" ? "" : "no PEM");
            try {
                written.load();
                FAIL("it was loaded");
            } catch (const std::runtime_error& error) {
                const std::string text = error.what();
                CHECK(text.starts_with("--tls-"));
                CHECK(text.find(' ' + path + ": ") == text.find(' '));
                CHECK(text.contains("PEM") == (fault == "garbage"));
                CHECK(ERR_peek_error() == 0);
            }
        }
}

TEST_CASE("tls_key_of_another_type_than_the_certificate_is_refused") {
    const Issued authority("authority", {.is_authority = true});
    Issued own("replica", {&authority});
    own.key.reset(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), EVP_PKEY_free);
    const WrittenFiles written({&authority}, {&own});
    CHECK_THROWS_WITH(written.load(), doctest::Contains("is not the private key for"));
}

TEST_CASE("certificate_is_demanded_of_the_other_side_only_with_an_authority") {
    const Issued authority("authority", {.is_authority = true}), own("replica", {&authority});
    WrittenFiles written({&authority}, {&own});
    asio::ssl::context context = written.load();
    CHECK(SSL_CTX_get_verify_mode(context.native_handle()) ==
          (SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT));
    const std::uint64_t old_versions = SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1;
    CHECK((SSL_CTX_get_options(context.native_handle()) & old_versions) == old_versions);
    written.files.ca.clear();
    CHECK(SSL_CTX_get_verify_mode(written.load().native_handle()) == SSL_VERIFY_NONE);
}

TEST_CASE("certificate_files_show_a_change_of_each_of_them") {
    const Issued authority("authority", {.is_authority = true}), own("replica", {&authority});
    const WrittenFiles written({&authority}, {&own});
    const CertificateFiles& files = written.files;
    for (const std::string& path : {files.ca, files.certificate, files.key}) {
        auto before = files.stamp();
        CHECK(files.stamp() == before);
        std::filesystem::copy_file(path, path + ".1");
        std::filesystem::remove(path);
        std::filesystem::create_symlink(path + ".1", path);
        CHECK(files.stamp() != before);
        before = files.stamp();
        std::ofstream(path + ".1", std::ios::app) << "\n";
        CHECK(files.stamp() != before);
    }
    const std::string pipe_path = written.scratch.path + "/pipe";
    REQUIRE(mkfifo(pipe_path.c_str(), 0600) == 0);
    CHECK(CertificateFiles{{}, {}, pipe_path}.stamp() == CertificateFiles{}.stamp());

    const CertificateFiles absolute = CertificateFiles{"", "relative", files.key}.absolute();
    CHECK(absolute.ca.empty());
    CHECK(absolute.key == files.key);
    CHECK(absolute.certificate == (std::filesystem::current_path() / "relative").string());
}

TEST_CASE("certificate_watcher_warns_in_the_last_fifth_of_a_life_but_for_thirty_days_at_most") {
    struct Case {
        long from_day, until_day;
        std::optional<Event::Level> level;
    };
    const Case cases[] = {{-79, 21, {}},
                          {-81, 19, Event::warning},
                          {-900, 31, {}},
                          {-900, 29, Event::warning},
                          {-9, -1, Event::error}};
    const Issued authority("authority", {nullptr, true, -1000, 1000});
    for (const Case& each : cases) {
        const Issued own("replica", {&authority, false, each.from_day, each.until_day});
        const WrittenFiles written({&authority}, {&own});
        std::vector<Event::Level> levels, expected{Event::info};
        if (each.level) expected.push_back(*each.level);
        TransportOptions<> options{.tls_ca = written.files.ca,
                                   .tls_certificate = written.files.certificate,
                                   .tls_key = written.files.key};
        options.on_event = [&](const Event& event) { levels.push_back(event.level); };
        asio::io_context io;
        asio::ssl::context context = make_tls_context(options);
        CertificateWatcher watcher = detail::AsioNetwork::watch_tls(options);
        CHECK(!watcher.valid_until());
        watcher.start(io.get_executor(), context);
        CHECK(watcher.valid_until().value() == own.until);
        watcher.stop();
        io.run();
        CHECK(levels == expected);
    }
}

TEST_CASE("certificate_watcher_tries_refused_files_again_although_they_have_not_changed") {
    static std::atomic<int> attempts = 0;
    const auto fail_twice = [] {
        if (++attempts <= 2) throw std::runtime_error("no memory");
        return detail::make_context_for_certificates();
    };
    const Issued authority("authority", {nullptr, true, -1000, 1000});
    const Issued first("replica", {&authority}), renewed("replica", {&authority, false, -1, 800});
    const WrittenFiles written({&authority}, {&first});
    std::vector<Event::Level> levels;
    const auto on_event = [&](const Event& event) { levels.push_back(event.level); };
    asio::io_context io;
    CertificateWatcher watcher({written.files, fail_twice, true, {on_event}});
    asio::ssl::context context = written.load();
    written.write({&authority, &authority}, {&renewed});  // The size shows the change.
    watcher.start(io.get_executor(), context);
    for (int seconds = 0; seconds < 60 && watcher.valid_until() == first.until; ++seconds)
        io.run_one();
    CHECK(CertificateFacts(context).valid_until == renewed.until);
    CHECK(attempts == 3);
    CHECK(levels == std::vector{Event::info, Event::warning, Event::info});
}

TEST_CASE("certificate_watcher_goes_on_after_a_shortage_of_threads") {
    const Issued authority("authority", {nullptr, true, -1000, 1000});
    const Issued first("replica", {&authority}), renewed("replica", {&authority, false, -1, 800});
    const WrittenFiles written({&authority}, {&first});
    std::vector<Event::Level> levels;
    const auto on_event = [&](const Event& event) { levels.push_back(event.level); };
    asio::io_context io;
    CertificateWatcher watcher(
        {written.files, detail::make_context_for_certificates, true, {on_event}});
    asio::ssl::context context = written.load();
    written.write({&authority, &authority}, {&renewed});  // The size shows the change.
    {
        const NoThreads shortage;
        watcher.start(io.get_executor(), context);
    }
    CHECK(levels == std::vector{Event::info, Event::warning});
    for (int seconds = 0; seconds < 60 && watcher.valid_until() == first.until; ++seconds)
        io.run_one();
    CHECK(CertificateFacts(context).valid_until == renewed.until);
}

TEST_CASE("certificate_watcher_has_nothing_to_do_without_a_certificate") {
    const TransportOptions<> options;
    asio::io_context io;
    asio::ssl::context context = make_tls_context(options);
    CertificateWatcher watcher = detail::AsioNetwork::watch_tls(options);
    watcher.start(io.get_executor(), context);
    CHECK(!watcher.valid_until());
    CHECK(io.run() == 0);
}

TEST_CASE("key_with_a_passphrase_is_refused_without_a_prompt") {
    const Issued own("replica", {.is_authority = true});
    const WrittenFiles written({&own}, {&own});
    {
        const std::shared_ptr<BIO> file(BIO_new_file(written.files.key.c_str(), "w"), BIO_free);
        char passphrase[] = "sesame";
        REQUIRE(PEM_write_bio_PrivateKey(file.get(), own.key.get(), EVP_aes_256_cbc(), nullptr, 0,
                                         nullptr, passphrase) == 1);
    }
    CHECK_THROWS_WITH(written.load(), doctest::Contains("remove its passphrase"));
}

TEST_CASE("tls_file_in_utf16_is_refused_with_its_cause") {
    const Issued own("replica", {.is_authority = true});
    for (const auto file :
         {&CertificateFiles::ca, &CertificateFiles::certificate, &CertificateFiles::key}) {
        const WrittenFiles written({&own}, {&own});
        const std::string& path = written.files.*file;
        std::string wide = "\xff\xfe";
        for (const char letter : read_all(path)) wide += {letter, '\0'};
        std::ofstream(path) << wide;
        CHECK_THROWS_WITH(
            written.load(),
            doctest::Contains((path + ": it looks like UTF-16; save it as UTF-8").c_str()));
    }
}
