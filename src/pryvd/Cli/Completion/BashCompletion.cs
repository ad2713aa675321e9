namespace Pryvd.Cli.Completion;

/// <summary>
/// Generates the bash completion script. The script follows the typed words through the command tree, then offers subcommands,
/// options, files or names from the cluster.
/// </summary>
internal static class BashCompletion
{
    public static string Script(CompletionModel model) =>
        ShellText.Script(
            "# bash completion for pryvd: source <(pryvd completion bash)",
            model,
            scope => $"commands='{Join(scope.Commands)}'; options='{Join(scope.Options)}'",
            list => $"'{list}'",
            Walk
        );

    private static string Join(IEnumerable<CompletionModel.Word> model) => string.Join(' ', model.Select(word => word.Text));

    private const string Walk = $$"""
        _pryvd() {
          local commands='' options='' values='' names='' path='' option='' count=0 takes=() at=() current="${COMP_WORDS[COMP_CWORD]}" i word
          for ((i = 1; i < COMP_CWORD; i++)); do
            word="${COMP_WORDS[i]}"
            if [[ $option ]]; then
              [[ $word == = ]] && continue
              [[ $option == --context || $option == --socket ]] && at+=("$option" "$word")
              option=''
            elif [[ $word == -* ]]; then
              _pryvd_values "$path" "$word" && option="$word"
            elif _pryvd_words "${path:+$path }$word"; then
              path="${path:+$path }$word"
            else
              count=$((count + 1))
            fi
          done
          _pryvd_words "$path"
          values='' names=''
          [[ $option && $current == = ]] && current=''
          if [[ $option ]]; then
            _pryvd_values "$path" "$option"
          elif [[ $current == -* ]]; then
            values="$options"
          elif [[ $commands ]]; then
            values="$commands"
          else
            names="${takes[count < ${#takes[@]} ? count : ${#takes[@]} - 1]}"
          fi
          COMPREPLY=()
          case "$names" in
            '') mapfile -t COMPREPLY < <(compgen -W "$values" -- "$current") ;;
            {{NameKinds.None}}) ;;
            {{NameKinds.Files}})
              compopt -o filenames 2>/dev/null
              mapfile -t COMPREPLY < <(compgen -f -- "$current")
              ;;
            *) mapfile -t COMPREPLY < <(_pryvd_names "${COMP_WORDS[0]}" ${at[@]+"${at[@]}"} "$names" "$current") ;;
          esac
        }
        complete -F _pryvd pryvd

        """;
}
