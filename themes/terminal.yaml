# The terminal's own letters, background and palette, so that Warren looks like the programs beside it.
# The schema is in themes/README.md.
styles:
  text: { fg: default, bg: default }
  dim: { fg: default, faint: true }
  title: { fg: blue, bold: true }
  header: { fg: default, bold: true }
  rule: { fg: default, faint: true }
  selection: { fg: default, reverse: true }
  good: { fg: green }
  warning: { fg: yellow, bold: true }
  critical: { fg: red, bold: true }
  stale: { fg: default, faint: true }
  key: { fg: blue, bold: true }
  dialog: { fg: default }
  input: { fg: default, underline: true }
  button: { fg: default }
  focus: { fg: blue, bold: true, reverse: true }
  publish: { fg: blue }
  deliver: { fg: magenta }
  ack: { fg: cyan }
  depth: { fg: cyan }
  confirm: { fg: cyan }
  unacked: { fg: magenta }
  meter: { fg: blue }
  border: { fg: default, faint: true }
  focusBorder: { fg: blue }
  badge: { fg: magenta, bold: true }
