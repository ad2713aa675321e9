namespace Pryvd.Cli.Completion;

/// <summary>Generates the zsh completion script, which works like the bash script but also shows descriptions.</summary>
internal static class ZshCompletion
{
    public static string Script(CompletionModel model) =>
        ShellText.Script(
            "#compdef pryvd\n# zsh completion for pryvd: pryvd completion zsh > a folder of $fpath/_pryvd",
            model,
            scope => $"commands=({Described(scope.Commands)}); options=({Described(scope.Options)})",
            list => $"({list})",
            Walk
        );

    private static string Described(IEnumerable<CompletionModel.Word> model) =>
        string.Join(' ', model.Select(word => $"'{word.Text}:{ShellText.Quoted(word.Description)}'"));

    private const string Walk = $$"""
        _pryvd() {
          local place='' names='' option='' word
          local -i count=1 i
          local -a commands options values takes at found
          for ((i = 2; i < CURRENT; i++)); do
            word="${words[i]}"
            if [[ -n $option ]]; then
              [[ $option == --context || $option == --socket ]] && at+=("$option" "$word")
              option=''
            elif [[ $word == -* ]]; then
              _pryvd_values "$place" "$word" && option="$word"
            elif _pryvd_words "${place:+$place }$word"; then
              place="${place:+$place }$word"
            else
              count+=1
            fi
          done
          [[ -z $option && ${words[CURRENT]} == --*=* ]] && compset -P 1 '*=' && option="${words[CURRENT]%%=*}"
          _pryvd_words "$place"
          values=() names=''
          if [[ -n $option ]]; then
            _pryvd_values "$place" "$option"
          elif [[ ${words[CURRENT]} == -* ]]; then
            _describe option options
            return
          elif (( ${#commands} )); then
            _describe command commands
            return
          else
            names="${takes[count]:-$takes[-1]}"
          fi
          case "$names" in
            '') compadd -a values ;;
            {{NameKinds.None}}) return 1 ;;
            {{NameKinds.Files}}) _files ;;
            *)
              found=("${(@f)$(_pryvd_names "${words[1]}" "${at[@]}" "$names" "$PREFIX")}")
              compadd -a found
              ;;
          esac
        }
        if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _pryvd "$@"; else compdef _pryvd pryvd; fi

        """;
}
