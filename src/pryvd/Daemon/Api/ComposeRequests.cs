using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Agent.Images;
using Pryvd.Commands;
using Pryvd.Hosting;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Operations;
using Pryvd.Rpc;
using Pryvd.Specs;
using Pryvd.Specs.Compose;

namespace Pryvd.Api;

/// <summary>Converts the compose text of a request to the component file and the variables that the command line would send.</summary>
internal sealed class ComposeRequests(ProjectWrites projects, ArtifactService artifacts)
{
    private const string FileName = "compose.yaml";

    /// <summary>Replaces the compose text in the request, and returns the notes of the conversion.</summary>
    public async Task<IEnumerable<string>> ConvertAsync(
        ClusterState state,
        ApplyComponentsRequest request,
        Model.Actor actor,
        ServerCallContext context
    )
    {
        if (request.Project is not null || request.Former is not null)
        {
            throw Errors.Invalid("'compose' cannot be combined with 'project' or 'former'.");
        }

        var source = request.Compose;
        var name = RequestNames.Component(request.Namespace, source.Name);
        var space = NamespaceName.OfComponent(name);
        var stored = await projects.ValuesAsync(
            state.Vars.InScope(VarScope.ForComponent(name)),
            actor,
            context.CancellationToken
        );
        var record = stored.TryGetValue(ProjectVariables.RecordKey, out var json)
            ? ProjectWrites.ParseRecord(json)
            : ProjectRecord.None;

        // The recorded folder stays, so that relative paths keep their data folders.
        var environment = ComposeEnvironment.FromTexts(source.Name, source.Files) with
        {
            IsApplied = true,
            IsInNamespace = space != NamespaceName.Default,
            Namespace = space == NamespaceName.Default ? "" : space,
            HasProxy = FrontDoorFile.Components.All(state.Running.Components.ContainsKey),
            CanIsolate = true,
            MayClosePorts = source.ClosePorts,
            Domain = state.Settings.Namespaces.GetValueOrDefault(space)?.Domain ?? "",
            NamespaceVariables = VarResolution.KeysOfNamespace(state.Vars, space),
            ClusterKeys =
                space == NamespaceName.Default ? [.. state.Vars.InScope(VarScope.Cluster).Select(item => item.Name.Key)] : [],
            Folder = record.Folder,
            Machine = record.Machine,
            Architecture = NodeImages.Architecture,
            Record = record
                .AfterRollback(state.Running.Versions.ForComponent(name).LastOrDefault()?.Spec)
                .AfterRemoval(state.Running.Deleted.GetValueOrDefault(name)?.Version ?? 0),
            OtherProjects =
            [
                .. from other in state.ComponentsIn(space)
                let found = other.Name == name ? null : ProjectRecord.Find(state, other.Name)
                where found is not null
                select new OtherProject(other.Name, found),
            ],
            StoredVariables = stored,
            Versions = [.. state.Running.Versions.ForComponent(name).Reverse().Select(version => version.Spec)],
        };
        var project = ComposeProject.Import(FileName, source.Yaml, environment);
        Validate(project, source);

        request.Files.Add(await FileOfAsync(name, project, source, environment, context));
        request.Project = new ProjectChange
        {
            Component = name,
            Secrets = { project.Secrets.ToDictionary() },
            RecordJson = (project.Record with { Secrets = null }).ToJson(),
        };
        request.Compose = null;
        return project.Notes.Concat(project.MissingData).Select(note => $"{note}");
    }

    private static void Validate(ImportedProject project, ComposeSource source)
    {
        if (project.Fault is { } fault)
        {
            throw Errors.Invalid($"{fault}");
        }

        if (project.Name != source.Name)
        {
            throw Errors.Invalid($"'{source.Name}' is not a valid project name; use lower-case letters, digits, - and _.");
        }

        if (!source.UnsetSecrets && project.UnsetSecrets.SelectMany(names => names).Distinct().ToList() is [_, ..] unset)
        {
            throw Errors.Conflict(
                "Nothing was changed, because these variables are unset or empty, and the project is deployed with secret values "
                    + $"for them: {string.Join(", ", unset)}. Add them to .env in 'files', or set 'unset_secrets'."
            );
        }

        if (project.MissingData.Count > 0 && !source.WithoutData)
        {
            throw Errors.Conflict(
                "Nothing was changed, because these services would start without their existing data. To continue "
                    + $"without it, set 'without_data'.\n{string.Join('\n', project.MissingData)}"
            );
        }
    }

    private async Task<ComponentFile> FileOfAsync(
        string component,
        ImportedProject project,
        ComposeSource source,
        ComposeEnvironment environment,
        ServerCallContext context
    )
    {
        var file = ComponentFileCodec.Encode(FileName, project.Document, project.NamesHome);
        file.Artifacts.Add(source.Artifacts);
        foreach (var path in SpecFiles.TemplatePaths([project.Document]))
        {
            if (environment.File(path) is { } text)
            {
                file.Templates[path] = text.ReplaceLineEndings("\n");
            }
        }

        foreach (
            var image in SpecFiles
                .Contents([project.Document])
                .Where(content => content is { IsImage: true, IsFile: false, Sha256: "" })
        )
        {
            if (!file.Artifacts.ContainsKey(image.Name))
            {
                var isPulled = project.Details.Any(service => service.Image == image.Name && service.Pull == PullPolicy.Always);
                var request = new TakeImageRequest
                {
                    Name = image.Name,
                    Pull = isPulled,
                    Components = { component },
                };
                file.Artifacts[image.Name] = await artifacts.TakeImage(request, context);
            }
        }

        return file;
    }
}
