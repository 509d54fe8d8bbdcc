/**
 * The scripts know no command. Each hands the line up to the cursor to `polymq __complete`, which prints `words`, `files` or
 * `folders`, and after `words` one candidate on each line. No script evaluates what it reads.
 */
export const SCRIPTS = {
  bash: `# Completion of polymq for bash. Load it with: source <(polymq completion bash)
_polymq() {
  local kind line
  COMPREPLY=()
  {
    IFS= read -r kind
    while IFS= read -r line; do COMPREPLY+=("$line"); done
  } < <(polymq __complete -- bash "\${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
  case $kind in
    files) compopt -o default 2>/dev/null ;;
    folders) compopt -o dirnames 2>/dev/null ;;
  esac
  return 0
}
complete -F _polymq polymq
`,
  zsh: `#compdef polymq
# Completion of polymq for zsh. Load it after compinit with: source <(polymq completion zsh)
_polymq() {
  local -a lines
  lines=("\${(@f)$(polymq __complete -- zsh "\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX" 2>/dev/null)}")
  case $lines[1] in
    files) compset -P 1 '--*='; _files ;;
    folders) _files -/ ;;
    words) shift lines; _describe polymq lines ;;
  esac
}
if [[ $funcstack[1] == _polymq ]]; then _polymq "$@"; else compdef _polymq polymq; fi
`,
  fish: `# Completion of polymq for fish. Load it with: polymq completion fish | source
function __polymq_complete
    set -l lines (polymq __complete -- fish (commandline --current-process --cut-at-cursor | string collect) 2>/dev/null)
    set -l token (commandline --current-token --cut-at-cursor)
    switch "$lines[1]"
        case files
            # For a command that it does not know, fish completes the names of files.
            complete --do-complete "__polymq_unknown $token"
        case folders
            __fish_complete_directories "$token"
        case words
            string join \\n -- $lines[2..]
    end
end
complete --command polymq --erase
complete --command polymq --no-files --arguments '(__polymq_complete)'
`,
} as const;

export type Shell = keyof typeof SCRIPTS;
