using System.CommandLine;
using Pryvd.Cli.Completion;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Verbs;

internal static class CompletionVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var shell = new Argument<string>("SHELL") { Description = "bash, zsh or fish" };
        shell.CompletionSources.Add("bash", "zsh", "fish");
        shell.Validators.Add(result =>
        {
            if (Flags.NotOneOf("SHELL", result.Tokens[0].Value, ["bash", "zsh", "fish"]) is { } error)
            {
                result.AddError(error);
            }
        });
        return new Verb(
            "completion",
            "Print a script that completes commands and options",
            "source <(pryvd completion bash)",
            "pryvd completion zsh > ~/.zfunc/_pryvd",
            "pryvd completion fish > ~/.config/fish/completions/pryvd.fish"
        )
        {
            shell,
        }.WithAction(globals, call =>
        {
            var model = CompletionModel.Create(CommandTree.Create(call.Terminal, call.EntryPoints));
            call.Terminal.Out.Write(
                call.Value(shell) switch
                {
                    "bash" => BashCompletion.Script(model),
                    "zsh" => ZshCompletion.Script(model),
                    _ => FishCompletion.Script(model),
                }
            );
            return Task.CompletedTask;
        });
    }
}
