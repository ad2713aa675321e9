using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Compose;

/// <summary>'pryvd compose', with the options that select the project for all its commands.</summary>
/// <param name="run">Runs another command line of pryvd in this process.</param>
internal sealed class ComposeNoun(GlobalOptions globals, Func<IReadOnlyList<string>, CancellationToken, Task<int>> run)
{
    private readonly ProjectOptions _project = new();

    public static Option<bool> Flag(string name, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<string?> Text(string name, string value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value };

    public static Option<string[]> Repeated(string name, string value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value };

    public static Argument<string[]?> Services() =>
        new("SERVICE") { Description = "Names of services [default: all]", Arity = ArgumentArity.ZeroOrMore };

    public Verb Create() =>
        _project.AddTo(
            new("compose", "The commands of docker compose, for the project in this folder")
            {
                Flags.OneOf(
                    "--ansi",
                    "Accepted for docker compose. Colours follow the terminal and NO_COLOR",
                    "never",
                    "always",
                    "auto"
                ),
                Flags.OneOf(
                    "--progress",
                    "Accepted for docker compose. Progress is shown only on a terminal",
                    "auto",
                    "tty",
                    "plain",
                    "quiet"
                ),
                ComposeUp.Up(this),
                ComposeLifecycle.Down(this),
                ComposeRun.Run(this),
                ComposeRun.Exec(this),
                ComposeUp.Create(this),
                ComposeLifecycle.Start(this),
                ComposeLifecycle.Stop(this),
                ComposeLifecycle.Restart(this),
                ComposeImages.Pull(this),
                ComposeImages.Build(this),
                ComposeConfig.Create(this),
                ComposePs.Create(this),
                ComposeOutput.Logs(this),
                ComposeOutput.Copy(this),
                Version(),
            }
        );

    /// <summary>Sets the action of a command that works on the project.</summary>
    public Verb With(Verb verb, Func<Call, LocalProject, Task<int>> action) =>
        verb.WithAction(globals, async call => await action(call, await _project.LoadAsync(call)));

    /// <summary>Runs another command against the same cluster, and returns its exit code.</summary>
    public Task<int> ForwardAsync(Call call, params IEnumerable<string> command) => ForwardAsync(call, command, call.Stop);

    public Task<int> ForwardAsync(Call call, IEnumerable<string> command, CancellationToken stop) =>
        run([.. call.GlobalArguments(), .. command], stop);

    /// <summary>Runs commands until one fails.</summary>
    public async Task<int> ForwardEachAsync(Call call, IEnumerable<string[]> commands)
    {
        foreach (var command in commands)
        {
            if (await ForwardAsync(call, command) is not ExitCode.Done and var code)
            {
                return code;
            }
        }

        return ExitCode.Done;
    }

    private Verb Version()
    {
        var isShort = Flag("--short", "Print only the number");
        return new Verb("version", "Show the version of this program", "pryvd compose version") { isShort }.WithAction(
            globals,
            call =>
            {
                var version = Hosting.ProgramVersion.Full;
                call.Output.Print(
                    new System.Text.Json.Nodes.JsonObject { ["version"] = version },
                    call.Value(isShort) ? version : $"pryvd compose version {version}"
                );
                return Task.CompletedTask;
            }
        );
    }
}
