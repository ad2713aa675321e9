using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Folders;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The options that 'up', 'create' and 'run' share.</summary>
internal sealed class DeployOptions
{
    private readonly Option<bool> _build = Flag("--build", "Build the images first [default: only missing ones]");
    private readonly Option<bool> _noBuild = Flag("--no-build", "Do not build an image, even if it is missing");
    private readonly Option<string> _pull = Flags.OneOf(
        "--pull",
        "When to pull images [default: as pull_policy says]",
        "always",
        "missing",
        "never"
    );
    private readonly Option<bool> _quietPull = Flag("--quiet-pull", "Show no progress of pulls, which is the default");
    private readonly Option<bool> _removeOrphans = Flag("--remove-orphans", "Remove the services that are no longer in the file");
    private readonly Option<string> _prefer = ConflictChoice.Option();
    private readonly DeployConsent.Options _consent = new();

    public Verb AddTo(Verb verb)
    {
        Array.ForEach<Option>([_build, _noBuild, _pull, _quietPull, _removeOrphans, _prefer, .. _consent.All], verb.Add);
        return verb;
    }

    public ProjectDeployer Read(LocalProject project)
    {
        var call = project.Call;
        var images = new ImageOptions(call.Value(_build), call.Value(_noBuild), call.Value(_pull));
        return images is { Build: true, NoBuild: true }
            ? throw CliException.Usage("--build and --no-build cannot be combined.")
            : new ProjectDeployer(project, images, _consent.Read(call), call.Value(_removeOrphans))
            {
                Choice = new(call.Value(_prefer)),
            };
    }
}
