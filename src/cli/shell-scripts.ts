/** Completion scripts for bash, zsh, fish and PowerShell. See `completion.ts`. */

export function shellScripts(name: string, completeCommand: string) {
  return {
    bash: `# Completes ${name} in bash.
_${name}() {
  local line files=1 candidates=()
  while IFS= read -r line; do
    case $line in
      :0) files=1 ;;
      :*) files=0 ;;
      *) candidates+=("\${line%%$'\\t'*}") ;;
    esac
  done < <("$1" ${completeCommand} "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
  local IFS=$'\\n'
  COMPREPLY=($(compgen -W "\${candidates[*]}" -- "$2"))
  if [ \${#COMPREPLY[@]} -eq 0 ] && [ "$files" = 1 ]; then compopt -o default; fi
}
complete -F _${name} ${name}
`,
    zsh: `#compdef ${name}
# Completes ${name} in zsh.
_${name}() {
  local line files=1
  local -a candidates
  while IFS= read -r line; do
    case $line in
      :0) files=1 ;;
      :*) files=0 ;;
      *) candidates+=("\${\${line//:/\\\\:}/$'\\t'/:}") ;;
    esac
  done < <("\${words[1]}" ${completeCommand} "\${(@)words[2,CURRENT]}" 2>/dev/null)
  if (( \${#candidates} )); then
    _describe '${name}' candidates
  elif (( files )); then
    _files
  fi
}
compdef _${name} ${name}
`,
    fish: `# Completes ${name} in fish.
function __${name}_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l lines ($words[1] ${completeCommand} $words[2..-1] 2>/dev/null)
  string match --invert ':*' -- $lines
  if test "$lines" = ':0'
    __fish_complete_path (commandline -ct)
  end
end
complete --command ${name} --no-files --arguments '(__${name}_complete)'
`,
    powershell: `# Completes ${name} in PowerShell.
Register-ArgumentCompleter -Native -CommandName ${name} -ScriptBlock {
  param($typed, $line, $cursor)
  $words = @($line.CommandElements | Select-Object -Skip 1 | ForEach-Object { "$_" })
  if ($typed -eq '') { $words += '' }
  & ${name} ${completeCommand} @words 2>$null | Where-Object { $_ -notlike ':*' } | ForEach-Object {
    $candidate, $help = $_ -split "\`t", 2
    if (-not $help) { $help = $candidate }
    if ($candidate -like "$typed*") {
      [System.Management.Automation.CompletionResult]::new($candidate, $candidate, 'ParameterValue', $help)
    }
  }
}
`,
  } as const;
}
