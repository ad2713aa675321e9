using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;

namespace Pryvd.Cli.Compose;

/// <summary>'pryvd compose', with the options that select the project for all its commands.</summary>
/// <param name="run">Runs another command line of pryvd in this process.</param>
internal sealed class ComposeNoun(GlobalOptions globals, Func<IReadOnlyList<string>, CancellationToken, Task<int>> run)
{
    private readonly Option<string[]> _files = Repeated(
        "--file",
        "FILE",
        "A compose file; later ones override earlier ones",
        "-f"
    );
    private readonly Option<string?> _name = Text("--project-name", "NAME", "The name of the project", "-p");
    private readonly Option<string[]> _profiles = Repeated("--profile", "NAME", "Include the services of this profile");
    private readonly Option<string[]> _envFiles = Repeated("--env-file", "FILE", "Read variables from this file instead of .env");
    private readonly Option<string?> _folder = Text(
        "--project-directory",
        "DIR",
        "The folder to which paths are relative [default: that of the first file]"
    );

    public static Option<bool> Flag(string name, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, Arity = ArgumentArity.Zero };

    public static Option<string?> Text(string name, string value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value };

    public static Option<string[]> Repeated(string name, string value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value };

    public static Argument<string[]?> Services() =>
        new("SERVICE") { Description = "Names of services [default: all]", Arity = ArgumentArity.ZeroOrMore };

    public Verb Create() =>
        new("compose", "The commands of docker compose, for the project in this folder")
        {
            _files,
            _name,
            _profiles,
            _envFiles,
            _folder,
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
        };

    /// <summary>Sets the action of a command that works on the project.</summary>
    public Verb With(Verb verb, Func<Call, LocalProject, Task<int>> action) => verb.WithAction(globals, async call =>
        {
            var selection = new ComposeSelection
            {
                Files = call.Value(_files) ?? [],
                Name = call.Value(_name),
                Profiles = call.Value(_profiles) ?? [],
                EnvFiles = call.Value(_envFiles) ?? [],
                Folder = call.Value(_folder),
            };
            return await action(call, await LocalProject.LoadAsync(call, selection));
        });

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
