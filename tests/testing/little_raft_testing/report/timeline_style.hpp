// The style sheet of a timeline: light, dark and for print.
#pragma once

#include "little_raft.hpp"

namespace little_raft::testing::detail::timeline {

inline const char* style() {
    return R"(
:root{color-scheme:light dark;--bg:#fff;--fg:#1c2128;--dim:#59636e;--edge:#d0d7de;--row:#f6f8fa;--now:#dcecff;--bad:#b8002e;
--badbg:#ffe3ea;--card:#fff}
.t0{--f:#b5bdc6;--k:#000;--l:#737d88}.t1{--f:#0072b2;--k:#fff;--l:#0072b2}.t2{--f:#e69f00;--k:#000;--l:#a87300}
.t3{--f:#cc79a7;--k:#000;--l:#a8477d}.t4{--f:#009e73;--k:#000;--l:#007d5a}.t5{--f:#56b4e9;--k:#000;--l:#2a83b6}
.t6{--f:#f0e442;--k:#000;--l:#857c00}
@media screen and (prefers-color-scheme:dark){:root{--bg:#12161c;--fg:#e6edf3;--dim:#9aa5b1;--edge:#343c46;--row:#191f27;--now:#1d3557;
--bad:#ff7b95;--badbg:#47101f;--card:#171c23}
.t0{--l:#8b95a1}.t1{--f:#2f6fd0;--l:#5c93f5}.t2{--l:#e69f00}.t3{--l:#dc8cb9}.t4{--l:#1fbd92}.t5{--l:#8fd6ff}.t6{--l:#f0e442}}
*{box-sizing:border-box}
body{margin:0;height:100vh;display:flex;flex-direction:column;background:var(--bg);color:var(--fg);font:13px/1.45 system-ui,sans-serif}
header{flex:none;max-height:45vh;overflow:auto;padding:10px 16px;border-bottom:1px solid var(--edge)}
header.bad{border-left:8px solid var(--bad);background:var(--badbg)}
h1{margin:0;font-size:20px}header.bad h1{color:var(--bad)}h1 small{font-size:15px;font-weight:600}h1 a{color:inherit}
header p{margin:3px 0}header .law{font-size:15px}cite{font-style:normal;color:var(--dim)}.dim{color:var(--dim)}
details{display:inline-block;vertical-align:top;margin-right:20px}details[open]{display:block}summary{cursor:pointer}
pre{margin:4px 0;padding:8px;max-height:30vh;background:var(--card);border:1px solid var(--edge);overflow:auto;user-select:all}
header>pre{white-space:pre-wrap}
main{flex:1;min-height:0;display:grid;grid-template-columns:minmax(0,1fr) minmax(300px,33%)}
#run{overflow:auto;outline-offset:-2px}#names{position:sticky;top:0;width:max-content;min-width:100%;background:var(--bg);
border-bottom:1px solid var(--edge);z-index:1}
svg{display:block;font:12px system-ui,sans-serif}svg text{fill:var(--fg)}
.row{cursor:pointer}.row rect{fill:var(--bg);stroke:var(--edge);stroke-width:.5}.row:nth-child(even) rect{fill:var(--row)}
.row:target rect,.row.now rect{fill:var(--now)}.row.wrong rect,.row.wrong.now rect{fill:var(--badbg)}.row:hover rect{stroke:var(--fg);stroke-width:1}
.row .n{text-anchor:end;fill:var(--dim)}.row.now .n{font-weight:700;fill:var(--fg)}.healing{stroke:#009e73;stroke-width:4}
.name{text-anchor:middle;font-weight:700}.name.bad{fill:var(--bad)}
#wrong{pointer-events:none}#wrong rect{fill:none;stroke:var(--bad);stroke-width:3}
#wrong circle{fill:none;stroke:var(--bad);stroke-width:3}#wrong .law{fill:var(--bad);font-weight:700}
.lane{stroke:var(--l);stroke-width:2;fill:none;pointer-events:none}.lane.leader{stroke:var(--f);stroke-width:14}
.lane.candidate{stroke-width:7;stroke-dasharray:5 3}.lane.pre_candidate{stroke-width:5;stroke-dasharray:2 4}
.lane.paused{opacity:.3}.lane.dead{stroke:none}.of{text-anchor:middle;font-size:10px;font-weight:700;pointer-events:none}
svg .of.leader{fill:var(--k)}
.m path{stroke:var(--l);fill:none;stroke-width:1.4;opacity:.8}.m path.hit{stroke-width:9;opacity:0}.m .head{fill:var(--l);stroke:none}
.m .end{stroke-width:2.6;opacity:1}.m.wait path{stroke-dasharray:1 4}.m.copy path{stroke-dasharray:6 3}.m.way path{stroke-width:1}
.m text{text-anchor:start;font-size:11px;stroke:var(--bg);stroke-width:3px;paint-order:stroke;stroke-linejoin:round}
.m text.to{text-anchor:end}.m tspan{font-weight:700;fill:var(--l)}.m{cursor:pointer}
.m.on path:not(.hit),.m:hover path:not(.hit){stroke-width:2.6;opacity:1}.m.on text,.m:hover text{font-weight:700}
.chip{pointer-events:none}.chip rect{fill:var(--card);stroke:var(--l,var(--dim));stroke-width:1.2}
svg .chip text{text-anchor:middle;font-size:11px;fill:var(--fg)}.chip.full rect{fill:var(--f)}svg .chip.full text{fill:var(--k)}
svg .chip.cut text{text-decoration:line-through}.chip.cut rect{stroke-dasharray:3 2}.chip.commit rect{stroke:var(--fg);stroke-width:1.6}
svg .chip.commit text{font-weight:700}.chip.bad rect{fill:var(--bad);stroke:var(--bad)}svg .chip.bad text{fill:var(--bg);font-weight:700}
#panel{overflow:auto;padding:10px 14px;border-left:1px solid var(--edge);background:var(--card)}
#panel h2{margin:0;font-size:16px}#panel h3{margin:14px 0 2px;font-size:13px}#panel h2.bad,li.bad{color:var(--bad)}#panel p{margin:3px 0}
#what .law{border-left:4px solid var(--bad);padding:2px 8px;background:var(--badbg)}
#what ol{margin:4px 0;padding:0;list-style:none;max-height:32vh;overflow:auto}#what li{padding:0 4px}#what li b{display:inline-block;min-width:1.1em}
#what li i{color:var(--dim);font-style:normal}#what li[data-m]:hover{background:var(--now)}
#states{overflow-x:auto;margin:8px 0;padding-bottom:4px}
.state{border-left:4px solid transparent;padding-left:6px;margin-top:5px;width:calc(var(--w)*30px + 12px);min-width:100%}
#panel .state p{position:sticky;left:6px;width:max-content;max-width:calc(33vw - 60px)}.state.bad{border-color:var(--bad);background:var(--badbg)}.state.gone{opacity:.7}
.state em{font-style:normal}.fresh .new{outline:2px solid var(--fg)}.fresh em{font-weight:700;text-decoration:underline 2px;text-underline-offset:2px}.state span,.state em{margin-right:4px;white-space:nowrap}
.role{display:inline-block;padding:0 6px;border-radius:4px;border:1.5px solid var(--l)}.role.full{background:var(--f);color:var(--k);font-weight:700}
.log{position:relative;height:31px}.log.index{height:16px;color:var(--dim);margin-left:10px}
.log i{position:absolute;left:calc((var(--i) - var(--b))*30px)}.log i,.sample i{width:28px;height:29px;font:700 12px/15px system-ui,sans-serif;
text-align:center;background:var(--f);color:var(--k);border-bottom:4px solid transparent;background-clip:padding-box;overflow:hidden}
.sample i{display:inline-block;vertical-align:middle}.log.index i,.log .before{background:none;color:var(--dim);font-weight:400;height:16px}
.log small,.sample small{display:block;font:400 9px/10px system-ui,sans-serif;white-space:nowrap}
i.c{border-bottom-color:var(--fg)!important}
i.u{background-image:repeating-linear-gradient(45deg,transparent 0 3px,var(--card) 3px 4.5px)}
#message{min-height:1.5em;font-weight:600}.legend{margin:0;padding-left:16px;color:var(--dim)}.legend i{font-style:normal}
:focus-visible{outline:2px solid #0072b2}
@media (max-width:1000px){main{display:block;overflow:auto}#panel{border-left:0;border-top:1px solid var(--edge)}#run{max-height:60vh}#panel .state p{max-width:90vw}}
@media print{#run{break-before:page}:root{color-scheme:light}main{display:flex;flex-direction:column}#panel{order:-1;border:0}body,header{display:block;height:auto;max-height:none;overflow:visible}
main{overflow:visible}#run,#panel,#what ol{overflow:visible;max-height:none}#names{position:static}svg{max-width:100%;height:auto}#keys,#message{display:none}
*{print-color-adjust:exact;-webkit-print-color-adjust:exact}}
)";
}

}  // namespace little_raft::testing::detail::timeline
