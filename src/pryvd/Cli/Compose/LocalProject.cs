using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Model.Namespaces;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Compose;

/// <summary>The compose project that a command line selects, as its files on this machine describe it.</summary>
/// <param name="Text">The text of the first file, which may have come from standard input.</param>
internal sealed record LocalProject(Call Call, ComposeSelection Selection, string Text, ComposeModel Model)
{
    /// <summary>The full name of the project in the cluster.</summary>
    public string Name => Call.Qualify(Model.Name);

    public ProjectServices Services => new(Call, Name);

    public IEnumerable<string> AllServices => Model.Services.Select(service => service.Name);

    public static async Task<LocalProject> LoadAsync(Call call, ComposeSelection options)
    {
        var selection = options.Resolve(Directory.GetCurrentDirectory(), call.Terminal.Environment);
        var text = await ComponentFiles.Text(call, selection.Files[0]);
        var (model, fault) = ComposeModel.Load(
            selection.Files[0],
            text,
            selection.CreateEnvironment(call.Terminal.Environment) with
            {
                Namespace = call.SelectedNamespace is { } space and not NamespaceName.Default ? space : "",
            }
        );
        if (model is null)
        {
            throw CliException.Failed($"{fault}");
        }

        return options.Name is null || options.Name == model.Name
            ? new LocalProject(call, selection, text, model)
            : throw CliException.Failed(
                $"'{options.Name}' is not a valid project name.",
                "use lower-case letters, digits, - and _"
            );
    }

    /// <summary>Returns the named services, or else those of the selected profiles.</summary>
    /// <exception cref="CliException">The files have no such service.</exception>
    public IReadOnlyList<string> Select(params IReadOnlyList<string> named)
    {
        named = [.. named.Select(ServiceOf)];
        if (named.Except(AllServices).FirstOrDefault() is { } unknown)
        {
            throw CliException.Failed(
                $"{Model.Name} has no service '{unknown}'.",
                $"its services are {string.Join(", ", AllServices)}"
            );
        }

        return named.Count > 0 ? named : [.. Model.Services.Where(service => service.IsActive).Select(service => service.Name)];
    }

    /// <summary>Returns the service with this container_name, and any other name unchanged.</summary>
    public string ServiceOf(string name) =>
        AllServices.Contains(name) ? name : Model.Services.FirstOrDefault(service => service.ContainerName == name)?.Name ?? name;

    /// <exception cref="CliException">The project is not deployed.</exception>
    public async Task<GetComponentReply> RequireDeployedAsync() =>
        await Services.FindAsync() ?? throw CliException.Failed($"{Name} is not deployed.", "'pryvd compose up -d' deploys it");

    /// <summary>Protects the data of a deployed project that only has the same name as this one.</summary>
    /// <exception cref="CliException">It is another project.</exception>
    public void RequireSame(ExistingProject existing)
    {
        if (existing.IsOtherProject(Environment.MachineName, ComposeFolder.ToComposePath(Selection.Folder!), AllServices))
        {
            throw new CliException(
                ExitCode.Conflict,
                $"Nothing was changed, because {existing.Describe(Model.Name)}.",
                "run the command in the folder of that project"
            );
        }
    }

    /// <summary>Adds settings of services as a last override file would.</summary>
    public LocalProject Override(JsonObject services) =>
        services.Count == 0
            ? this
            : this with
            {
                Selection = Selection with
                {
                    Override = new JsonObject { ["services"] = services }
                        .ToJsonString()
                        .Replace("$", "$$", StringComparison.Ordinal),
                },
            };
}
