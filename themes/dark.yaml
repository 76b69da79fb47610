# The dark theme. A background that is left out is that of "text".
# All letters keep a contrast of at least 4.5:1 to what is behind them.
# The colours of states and of charts are among the 256 of xterm, so that no terminal has to guess the nearest.
styles:
  text: { fg: "#d7dce2", bg: "#12161b" }
  dim: { fg: "#98a4b1" }
  title: { fg: "#87d7ff", bold: true }
  header: { fg: "#a9b6c4", bold: true }
  rule: { fg: "#7a8592" }
  selection: { fg: "#ffffff", bg: "#16263a", bold: true }
  good: { fg: "#5fd787" }
  warning: { fg: "#ffd75f", bold: true }
  critical: { fg: "#ff5f5f", bold: true }
  stale: { fg: "#98a4b1" }
  key: { fg: "#87d7ff", bold: true }
  dialog: { fg: "#e6eaef", bg: "#222a33" }
  input: { fg: "#ffffff", bg: "#35404d" }
  button: { fg: "#e6eaef", bg: "#2e3843" }
  focus: { fg: "#0b0f14", bg: "#7cc7ff", bold: true }
  publish: { fg: "#5fafff" }
  deliver: { fg: "#ff87d7" }
  ack: { fg: "#afafff" }
  depth: { fg: "#5fd7d7" }
  confirm: { fg: "#87afff" }
  unacked: { fg: "#d7afff" }
  meter: { fg: "#87afd7" }
  border: { fg: "#4a5563" }
  focusBorder: { fg: "#87d7ff" }
  badge: { fg: "#c5b3ff", bold: true }
