using Pryv.V1;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Pryvd.Specs;

namespace Pryvd.Operations;

/// <summary>
/// The one way from the files of a request to the specs that the cluster stores. The result depends only on the files, the
/// state and the nodes' reports, so a plan, an apply, a rehearsal and the simulator all get the same specs.
/// </summary>
internal static class SpecCompiler
{
    /// <summary>Returns the specs from the files, or the spec of a previous version if one is requested.</summary>
    /// <param name="offer">See <see cref="DefaultProtection"/>.</param>
    /// <exception cref="Grpc.Core.RpcException">The files are invalid, or that version is no longer retained.</exception>
    public static IReadOnlyList<ComponentSpec> Compile(
        ClusterState state,
        IEnumerable<ComponentFile> files,
        FormerVersion? previous,
        string space = "",
        Func<ComponentSpec, StandbyOffer>? offer = null
    )
    {
        space = RequestNames.Namespace(space);
        if (previous is null)
        {
            return CompileFiles(state, [.. files], space, offer);
        }

        var name = RequestNames.Component(space, previous.Component);
        var retained = state.Running.Versions.Find(name, previous.Version)
            ?? throw Errors.NotFound(
                $"Version {previous.Version} of {name} is not retained; '{Suggestion.History.For(name)}' shows the retained versions."
            );
        if (previous.RenewsProtection)
        {
            return
                state.Running.Components.GetValueOrDefault(name) is { Deleting: false } current
                && current.Version == previous.Version
                ? [DefaultProtection.Renew(state, current.Spec, offer)]
                : throw Errors.Conflict($"Version {previous.Version} is not the current version of {name}.");
        }

        var spec = previous.WithData ? retained.Spec : DatabasePasswords.Keep(state, retained);
        spec = DefaultProtection.Keep(state, ScaledCounts.Keep(state.Running, retained.Version, spec));
        return [SeparateParts.Split(state.Running, InNamespace(state, space, spec))];
    }

    /// <summary>Parses the files into specs.</summary>
    /// <exception cref="Grpc.Core.RpcException">Invalid argument, with one error per line as file:line:column:
    /// message.</exception>
    private static IReadOnlyList<ComponentSpec> CompileFiles(
        ClusterState state,
        List<ComponentFile> files,
        string space,
        Func<ComponentSpec, StandbyOffer>? offer
    )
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
            known.TryAdd(
                bundle.Sha256,
                new ArtifactInfo(bundle.Sha256, bundle.Size) { BaseSha256 = bundle.BaseSha256, BaseSize = bundle.BaseSize }
            );
        }

        var (specs, faults) = Read(files);
        if (faults.Count > 0)
        {
            throw Errors.Invalid(string.Join('\n', faults));
        }

        specs = [.. specs.Select(spec => InNamespace(state, space, spec))];
        if (specs.Select(ProxyRoutes.FindError).OfType<string>().FirstOrDefault() is { } unservable)
        {
            throw Errors.Invalid(unservable);
        }

        var compose = files.FindAll(file => file.FromCompose);
        var converted = compose.Count == files.Count ? specs : Read(compose).Specs;
        var projects = converted.Select(spec => RequestNames.Component(space, spec.Name)).ToList();
        var databases = new DatabaseSpecs(state, files);
        var protection = new DefaultProtection(state, compose, offer);
        return
        [
            .. specs
                .Select(spec => projects.Contains(spec.Name) ? WithKept(state, WithComposeDefaults(state, spec), compose) : spec)
                .Select(spec => WithRollbackChoice(state, spec, projects.Contains(spec.Name)))
                .Select(new ImageRules(state, files).Apply)
                .Select(spec => databases.Complete(spec, projects.Contains(spec.Name)))
                .Select(spec => projects.Contains(spec.Name) ? protection.Apply(spec) : spec),
        ];

        (IReadOnlyList<ComponentSpec> Specs, IReadOnlyList<SpecFault> Faults) Read(IEnumerable<ComponentFile> some) =>
            SpecFiles.Read([.. some.Select(file => ComponentFileCodec.Decode(file) with { ClusterArtifacts = known })]);
    }

    private static ComponentSpec InNamespace(ClusterState state, string space, ComponentSpec spec)
    {
        RequestNames.Component(space, spec.Name);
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
        var stored = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec;
        var current = stored?.WithAllParts();
        var routed = ComposeRouting.WithDefaults(spec, stored);
        return ImageChecks.WithoutHarmful(UpdateOrders.WithComposeDefaults(routed, current), current);
    }

    /// <summary>'rollback: true' differs from the default only in a compose project, and older nodes cannot store that.</summary>
    private static ComponentSpec WithRollbackChoice(ClusterState state, ComponentSpec spec, bool isFromCompose)
    {
        var isStored =
            (isFromCompose || Upgrades.IsComposeProject(state, spec.Name))
            && Commands.CommandVersions.FindNodeBehind(state, Commands.FeatureVersions.InspectedUpgrades) is null;
        return spec.Update is { AllowsOldCode: true } policy && !isStored
            ? spec with
            {
                Update = policy with { AllowsOldCode = false },
            }
            : spec;
    }

    private static ComponentSpec WithKept(ClusterState state, ComponentSpec spec, List<ComponentFile> files)
    {
        var kept = files.SelectMany(file => file.KeptServices).ToList();
        var stored = state.Running.Components.GetValueOrDefault(spec.Name)?.Spec;
        var merged =
            stored is not null && files.SelectMany(file => file.RefreshedServices).ToList() is [_, ..] refreshed
                ? KeptServices.WithFiles(spec, stored, refreshed)
                : KeptServices.Apply(spec, stored, kept);
        return kept.Count > 0 && SpecRules.Validate(merged) is [var error, ..]
            ? throw Errors.Invalid(
                $"The services that stay unchanged ({string.Join(", ", kept)}) do not fit the others: {error.Path}: "
                    + $"{error.Message}. Deploy all services, with --remove-orphans if some are no longer in the file."
            )
            : merged;
    }
}
