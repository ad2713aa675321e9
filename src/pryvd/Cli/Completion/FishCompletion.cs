using System.Text;

namespace Pryvd.Cli.Completion;

/// <summary>
/// Generates the fish completion script. Each line defines one subcommand or option, and the condition under which fish offers
/// it.
/// </summary>
internal static class FishCompletion
{
    private const string Head = $$"""
        # fish completion for pryvd: pryvd completion fish > ~/.config/fish/completions/pryvd.fish
        function __pryvd_path
            set -l words (commandline -opc)
            set -l option
            for word in $words[2..]
                if test -n "$option"
                    set option
                else if string match -q -- '-*' $word
                    contains -- $word $__pryvd_valued; and set option $word
                else
                    echo $word
                end
            end
        end
        # Whether the line has come to a place, and if a number is given, to so many words after it, or to more with a second.
        function __pryvd_at
            set -l path (__pryvd_path)
            set -l place (string split -n ' ' -- $argv[1])
            set -l depth (count $place)
            set -l after (math (count $path) - $depth)
            test $after -ge 0; or return 1
            test $depth -eq 0; or test "$path[1..$depth]" = "$place"; or return 1
            test (count $argv) -eq 1; or test $after -eq $argv[2]; or test (count $argv) -eq 3 -a $after -gt $argv[2]
        end
        function __pryvd_names
            set -l words (commandline -opc)
            set -l at
            for option in --context --socket
                set -l place (contains -i -- $option $words); and set -a at $option $words[(math $place + 1)]
            end
            set -lx SSH_ASKPASS false
            set -lx SSH_ASKPASS_REQUIRE force
            $words[1] {{NameKinds.Verb}} --timeout 2s $at $argv[1] (commandline -ct) 2>/dev/null </dev/null
        end
        complete -c pryvd -f

        """;

    public static string Script(CompletionModel model)
    {
        var script = new StringBuilder(Head);
        var valued = model
            .Scopes.SelectMany(scope => scope.Options)
            .Where(word => word.Names is not null)
            .Select(word => word.Text)
            .Distinct();
        script.Append($"set -g __pryvd_valued {string.Join(' ', valued)}\n");
        foreach (var scope in model.Scopes)
        {
            AppendScope(script, scope);
        }

        return script.ToString();
    }

    private static void AppendScope(StringBuilder script, CompletionModel.CommandScope scope)
    {
        foreach (var word in scope.Commands)
        {
            script.Append(
                $"complete -c pryvd -n \"__pryvd_at '{scope.Path}' 0\" -a {word.Text} -d '{ShellText.Quoted(word.Description)}'\n"
            );
        }

        foreach (var (index, kind) in scope.Takes.Index().Where(item => item.Item != NameKinds.None))
        {
            var orMore = index == scope.Takes.Count - 1 ? " more" : "";
            script.Append($"complete -c pryvd -n \"__pryvd_at '{scope.Path}' {index}{orMore}\"{Offer(kind)}\n");
        }

        foreach (var word in scope.Options)
        {
            var value = word switch
            {
                { Names: null } => "",
                { Values.Count: > 0 } => $" -x -a '{string.Join(' ', word.Values)}'",
                _ => $" -r{Offer(word.Names)}",
            };
            var name = word.Text.StartsWith("--", StringComparison.Ordinal) ? $"-l {word.Text[2..]}" : $"-s {word.Text[1..]}";
            script.Append(
                $"complete -c pryvd -n \"__pryvd_at '{scope.Path}'\" {name}{value} -d '{ShellText.Quoted(word.Description)}'\n"
            );
        }
    }

    private static string Offer(string kind) =>
        kind switch
        {
            NameKinds.Files => " -F",
            NameKinds.None => " -f",
            _ => $" -f -a '(__pryvd_names {kind})'",
        };
}
