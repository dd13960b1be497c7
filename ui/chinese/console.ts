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
  '(not shown, because it may have a password)': '（可能含有密码，因此不显示）',
  '{what} does not work in the console, because {reason}. Use quoratectl in a shell.':
    '{what} 无法在控制台中使用，因为{reason}。请在 shell 中使用 quoratectl。',
  'This needs {name}, which a browser lacks. Use quoratectl in a shell.':
    '此操作需要 {name}，而浏览器不提供。请在 shell 中使用 quoratectl。',
  'it works with files': '它需要读写文件',
  'it connects to other members or services': '它需要连接其他成员或服务',
  'it can start other programs': '它可能启动其他程序',
  'it is made for a terminal': '它专用于终端',
  'it needs a process that keeps running': '它需要一个持续运行的进程',
  'it needs gRPC': '它需要 gRPC',
  'it is a variable of the environment': '它是环境变量',
  'commands run as the user who is logged in': '命令以当前登录用户的身份运行',
} as const;
