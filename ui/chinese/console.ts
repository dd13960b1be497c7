/** Chinese for the console. */
export const consoleTexts = {
  'Showing only the last {n} characters.': '仅显示最后 {n} 个字符。',
  'Run quoratectl commands with your permissions. Try "help".': 'quoratectl 命令，使用您的权限。试试 "help"。',
  Output: '输出',
  Run: '运行',
  'Unclosed {sign}. Nothing was run.': '{sign} 未闭合，未运行任何命令。',
  '{sign} requires a shell. Put it in single quotes to use it as text. Nothing was run.':
    "{sign} 需要 shell。放在 '…' 中则为普通文本。未运行任何命令。",
  'The remaining commands were not run.': '其后的命令未运行。',
  'The console does not offer "{name}". Use quoratectl in a shell, or type "help".':
    '控制台不提供“{name}”。请在 shell 中使用 quoratectl，或输入“help”。',
} as const;
