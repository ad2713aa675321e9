using System.CommandLine;
using Pryvd.Cli.Client;
using Pryvd.Cli.Parsing;
using static Pryvd.Cli.Compose.ComposeNoun;

namespace Pryvd.Cli.Compose;

/// <summary>The options of docker compose that select a project.</summary>
internal sealed class ProjectOptions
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

    public Verb AddTo(Verb verb)
    {
        Array.ForEach<Option>([_files, _name, _profiles, _envFiles, _folder], verb.Add);
        return verb;
    }

    public Task<LocalProject> LoadAsync(Call call) =>
        LocalProject.LoadAsync(
            call,
            new ComposeSelection
            {
                Files = call.Value(_files) ?? [],
                Name = call.Value(_name),
                Profiles = call.Value(_profiles) ?? [],
                EnvFiles = call.Value(_envFiles) ?? [],
                Folder = call.Value(_folder),
            }
        );
}
