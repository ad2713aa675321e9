namespace Pryvd.Cli.Completion;

/// <summary>Helpers shared by the bash, zsh and fish completion scripts.</summary>
internal static class ShellText
{
    /// <summary>Environment that keeps ssh from prompting for a password during tab completion.</summary>
    public const string NoPasswordPrompt = "SSH_ASKPASS=false SSH_ASKPASS_REQUIRE=force";

    /// <summary>
    /// Builds the completion script for bash or zsh. The script first defines functions that list subcommands, option values and
    /// names from the cluster. The shell-specific completion function follows.
    /// </summary>
    /// <param name="head">The first lines of the script.</param>
    /// <param name="offers">Formats the shell code that stores a command's subcommands and options in variables.</param>
    /// <param name="list">Formats a list of words for the shell.</param>
    /// <param name="walk">The source code of the completion function for this shell.</param>
    public static string Script(
        string head,
        CompletionModel model,
        Func<CompletionModel.CommandScope, string> offers,
        Func<string, string> list,
        string walk
    ) =>
        $$"""
            {{head}}
            _pryvd_words() {
              case "$1" in
            {{string.Concat(
                model.Scopes.Select(scope => $"    '{scope.Path}') {offers(scope)}; takes=({string.Join(' ', scope.Takes)}) ;;\n")
            )}}    *) return 1 ;;
              esac
            }
            _pryvd_values() {
              case "$1 $2" in
            {{OptionValueCases(model, list)}}    *) return 1 ;;
              esac
            }
            _pryvd_names() {
              local program="$1"
              shift
              export {{NoPasswordPrompt}}
              eval "$program {{NameKinds.Verb}} --timeout 2s \"\$@\"" 2>/dev/null </dev/null
            }
            {{walk}}
            """;

    /// <summary>
    /// Builds the shell 'case' branches that complete the values of options. Branches for specific commands come first. They are
    /// followed by a fallback branch for each option, which offers the completion that most commands use for that option.
    /// </summary>
    /// <param name="list">Formats a list of words for the shell.</param>
    private static string OptionValueCases(CompletionModel model, Func<string, string> list)
    {
        var all = model
            .Scopes.SelectMany(scope =>
                scope
                    .Options.Where(word => word.Names is not null)
                    .Select(word => (scope.Path, word.Text, Does: Does(word, list)))
            )
            .ToList();
        var usual = all.GroupBy(item => item.Text)
            .ToDictionary(group => group.Key, group => group.CountBy(item => item.Does).MaxBy(does => does.Value).Key);
        return string.Concat(
                all.Where(item => item.Does != usual[item.Text])
                    .Select(item => $"    '{item.Path} {item.Text}') {item.Does} ;;\n")
            )
            + string.Concat(
                usual.OrderBy(item => item.Key, StringComparer.Ordinal).Select(item => $"    *' {item.Key}') {item.Value} ;;\n")
            );
    }

    /// <summary>Shortens a description and removes shell metacharacters, for use inside single quotes.</summary>
    public static string Quoted(string description)
    {
        const int maxLength = 70;
        var plain = description
            .Replace("'", "", StringComparison.Ordinal)
            .Replace(':', ',')
            .Replace('\\', ' ')
            .Replace('[', '(')
            .Replace(']', ')');
        return plain.Length <= maxLength ? plain : plain[..maxLength].TrimEnd() + "…";
    }

    private static string Does(CompletionModel.Word word, Func<string, string> list) =>
        word.Values.Count > 0 ? $"values={list(string.Join(' ', word.Values))}" : $"names={word.Names}";
}
