using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;
using Pryvd.Specs;
using Component = Pryvd.Model.Components.Component;

namespace Pryvd.Api;

/// <summary>Parses and validates component requests before they are sent to the leader.</summary>
internal static class ComponentRequests
{
    /// <summary>Parses the files into specs.</summary>
    /// <exception cref="Grpc.Core.RpcException">Invalid argument, with one error per line as file:line:column:
    /// message.</exception>
    private static IReadOnlyList<ComponentSpec> Specs(ClusterState state, IEnumerable<ComponentFile> files, string space)
    {
        var programs = state
            .Running.Components.Values.Where(component => NamespaceName.OfComponent(component.Name) == space)
            .SelectMany(component => component.Spec.ProcessSpecs)
            .ToList();
        var known = programs
            .Where(program => program.Artifact is not null)
            .DistinctBy(program => program.Artifact!.Sha256)
            .ToDictionary(
                program => program.Artifact!.Sha256,
                program => new ArtifactInfo(program.Artifact!.Sha256, program.Artifact.Size, program.Image?.Id ?? ""),
                StringComparer.Ordinal
            );
        foreach (var bundle in programs.SelectMany(program => program.Bundles))
        {
            known.TryAdd(bundle.Sha256, new ArtifactInfo(bundle.Sha256, bundle.Size));
        }

        var (specs, faults) = Read(files);
        if (faults.Count > 0)
        {
            throw Errors.Invalid(string.Join('\n', faults));
        }

        specs = [.. specs.Select(spec => InNamespace(state, space, spec))];
        var projects = Read(files.Where(file => file.FromCompose)).Specs.Select(spec => Name(space, spec.Name)).ToList();
        specs = [.. specs.Select(spec => projects.Contains(spec.Name) ? WithComposeRouting(state, spec) : spec)];
        var databases = new DatabaseRequests(state, files);
        return
        [
            .. specs
                .Select(spec => projects.Contains(spec.Name) ? WithComposeDefaults(state, spec) : spec)
                .Select(spec => databases.Complete(spec, projects.Contains(spec.Name))),
        ];

        (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) Read(IEnumerable<ComponentFile> some) =>
            SpecFiles.Read([.. some.Select(file => ToSpecFile(file) with { ClusterArtifacts = known })]);
    }

    private static ComponentSpec InNamespace(ClusterState state, string space, ComponentSpec spec)
    {
        Name(space, spec.Name);
        if (space == NamespaceName.Default)
        {
            return spec;
        }

        var setting = state.Settings.Namespaces.GetValueOrDefault(space)
            ?? throw Errors.NotFound(NamespaceSetting.DescribeMissing(space));
        var adapted = NamespaceSpecs.Adapt(setting, spec);
        return SpecRules.Validate(adapted) is [var error, ..]
            ? throw Errors.Invalid($"{spec.Name} is not valid in the namespace {space}: {error.Message}.")
            : adapted;
    }

    private static ComponentSpec WithComposeDefaults(ClusterState state, ComponentSpec spec)
    {
        var current = state.Running.Components.GetValueOrDefault(spec.Name) is { } stored
            ? SeparateParts.Join(stored.Spec)
            : null;
        return ImageChecks.WithoutHarmful(UpdateOrders.WithComposeDefaults(spec, current), current);
    }

    private static ComponentSpec WithComposeRouting(ClusterState state, ComponentSpec spec) =>
        ComposeRouting.WithDefaults(spec, state.Running.Components.GetValueOrDefault(spec.Name)?.Spec);

    /// <summary>Returns the specs from the files, or the spec of a previous version if one is requested.</summary>
    /// <exception cref="Grpc.Core.RpcException">The files are invalid, or that version is no longer retained.</exception>
    public static IReadOnlyList<ComponentSpec> Specs(
        ClusterState state,
        IEnumerable<ComponentFile> files,
        FormerVersion? previous,
        string space = ""
    )
    {
        space = Namespace(space);
        if (previous is null)
        {
            return Specs(state, files, space);
        }

        var name = Name(space, previous.Component);
        return state.Running.Versions.Find(name, previous.Version) is { } retained
            ? [SeparateParts.Split(state.Running, InNamespace(state, space, retained.Spec))]
            : throw Errors.NotFound(
                $"Version {previous.Version} of {name} is not retained; 'pryvd component history {name}' shows the retained versions."
            );
    }

    /// <summary>Compares each spec with the current spec in the cluster, and returns the diffs in input order.</summary>
    public static IReadOnlyList<SpecDiff> Diffs(ClusterState state, IEnumerable<ComponentSpec> specs) =>
        [.. specs.Select(spec => SpecDiff.Create(state.Running.Components.GetValueOrDefault(spec.Name), spec))];

    public static PutComponent Put(ClusterState state, ApplyComponentsRequest request, IReadOnlyList<ComponentSpec> specs)
    {
        var command = new PutComponent
        {
            Writes =
            {
                specs.Select(spec => new ComponentWrite
                {
                    Name = spec.Name,
                    SpecJson = SpecJson.Write(spec),
                    Returns = request.Former is not null,
                }),
            },
        };
        if (request.Former is { WithData: true } previous)
        {
            command.Writes[0].DataOfVersion = previous.Version;
        }

        if (request.HasIfVersion)
        {
            if (specs.Count != 1)
            {
                throw Errors.Invalid(
                    $"if_version applies to a single component, but the files contain {specs.Count}; apply them one at a time."
                );
            }

            command.Writes[0].IfVersion = request.IfVersion;
        }
        else if (request.SeenVersions.Count == specs.Count)
        {
            AddVersionChecks(state, command, request.SeenVersions);
        }

        return command;
    }

    /// <summary>
    /// Adds the expected current version of each changed component to the command, so that concurrent changes are detected. An
    /// unchanged spec needs no such check, because it cannot conflict with another change.
    /// </summary>
    private static void AddVersionChecks(ClusterState state, PutComponent command, IReadOnlyList<long> versions)
    {
        for (var i = 0; i < versions.Count; i++)
        {
            if (state.Running.Components.GetValueOrDefault(command.Writes[i].Name)?.SpecJson != command.Writes[i].SpecJson)
            {
                command.Writes[i].IfVersion = versions[i];
            }
        }
    }

    public static ChangeComponent Change(ChangeComponentRequest request)
    {
        var isInstance = InstanceId.TryParse(request.Target, out var instance);
        var command = new ChangeComponent { Name = isInstance ? instance.Component : Name(request.Target) };
        switch (request.Change, isInstance)
        {
            case ("stop" or "start", false):
                command.Stopped = request.Change == "stop";
                break;
            case ("pause" or "resume", false):
                command.Paused = request.Change == "pause";
                break;
            case ("promote", false):
                command.Promote = true;
                break;
            case ("restart", false):
                command.RestartAll = true;
                break;
            case ("restart_in_turn", false):
                command.RestartInTurn = true;
                break;
            case ("restart", true):
                command.Restart.Add(instance.Number);
                break;
            case ("stop" or "start", true):
                throw Errors.Invalid(
                    $"Only a whole component can be stopped or started. To stop only {request.Target}, lower the "
                        + "instance count or drain its node."
                );
            case ("pause" or "resume" or "promote", true):
                throw Errors.Invalid($"An update applies to all instances of a component; specify {instance.Component} instead.");
            default:
                throw Errors.Invalid(
                    $"'{Clip.To(request.Change, 32)}' is not a valid change; use stop, start, restart, restart_in_turn, pause, resume or promote."
                );
        }

        return command;
    }

    /// <summary>Returns the component's spec with a new number of instances or processes.</summary>
    /// <param name="part">
    /// The name of the program (part) whose number of processes per instance is set. Empty to set the component's number of
    /// instances instead.
    /// </param>
    public static ComponentSpec Scaled(Component component, string part, int count)
    {
        if (part.Length > 0 && component.Spec.Parts.All(other => other.Name != part))
        {
            var knownParts =
                component.Spec.Parts.Count > 0
                    ? $"; its parts are {string.Join(", ", component.Spec.Parts.Select(other => other.Name))}"
                    : "";
            throw Errors.NotFound($"{component.Name} has no part " + $"'{Clip.To(part, Names.MaxName)}'{knownParts}.");
        }

        IReadOnlyList<ComponentSpec> parts =
        [
            .. component.Spec.Parts.Select(other => other.Name == part ? other with { Count = count } : other),
        ];
        var own = Resources.Sum(component.Spec.Parts) == component.Spec.Resources;
        var spec =
            part.Length == 0
                ? component.Spec with
                {
                    Count = count,
                }
                : component.Spec with
                {
                    Parts = parts,
                    Resources = own ? Resources.Sum(parts) : component.Spec.Resources,
                };
        return SpecRules.Validate(spec) is [var error, ..]
            ? throw Errors.Invalid(
                $"{component.Name}{(part.Length > 0 ? $"/{part}" : "")} cannot have {count} {(part.Length > 0 ? "programs" : "instances")}: {error.Message}."
            )
            : spec;
    }

    /// <summary>Parses the target of a scale request: a component, or one of its programs, such as wiki/worker.</summary>
    public static (string Component, string Part) Scaled(string name) =>
        name.Split('/') is [var component, var part] && !InstanceId.TryParse(name, out _)
            ? (Name(component), part)
            : (Name(name), "");

    public static DeleteComponent Delete(DeleteComponentRequest request)
    {
        var command = new DeleteComponent { Name = Name(request.Name), Data = request.Data };
        if (
            request.Data.Length > 0
            && (!ComponentEnumNames.TryParse<DataRetention>(request.Data, out var data) || data == DataRetention.Stays)
        )
        {
            throw Errors.Invalid(
                $"'{Clip.To(request.Data, 32)}' is not a valid value for 'data'; use expires or purged, or leave the "
                    + "field empty to keep the data."
            );
        }

        if (request.HasIfVersion)
        {
            command.IfVersion = request.IfVersion;
        }

        return command;
    }

    /// <summary>Reads the field 'namespace' of a request.</summary>
    public static string Namespace(string field)
    {
        var space = field.Length == 0 ? NamespaceName.Default : field;
        return NamespaceName.Validate(space) is { } error ? throw Errors.Invalid(error) : space;
    }

    /// <summary>Returns the full name of a component that must be in the namespace of its request.</summary>
    public static string Name(string space, string name)
    {
        var full = NamespaceName.Qualify(Namespace(space), Name(name));
        return NamespaceName.OfComponent(full) == Namespace(space)
            ? full
            : throw Errors.Invalid(
                $"{name} is not in the namespace {Namespace(space)}; add --namespace {NamespaceName.OfComponent(full)}."
            );
    }

    public static string Name(string name)
    {
        if (SpecRules.IsFullName(name))
        {
            return name;
        }

        if (InstanceId.TryParse(name, out var instance))
        {
            throw Errors.Invalid($"{instance} is an instance; specify its component, {instance.Component}.");
        }

        throw Errors.Invalid(
            $"'{Clip.To(name, 64)}' is not a valid component name; a name has letters, digits and ._-, and starts with a letter or digit."
        );
    }

    private static SpecFile ToSpecFile(ComponentFile file) =>
        new(
            Clip.To(file.Name, 256),
            file.Yaml,
            file.Artifacts.ToDictionary(
                item => item.Key,
                item => new ArtifactInfo(item.Value.Sha256, item.Value.Size, item.Value.ImageId, item.Value.StopSignal)
                {
                    HealthCheck = item.Value.HealthCheck,
                },
                StringComparer.Ordinal
            )
        )
        {
            Templates = file.Templates,
            InheritsImageChecks = file.FromCompose,
        };
}
