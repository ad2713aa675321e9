using Pryv.V1;
using Pryvd.Backup;
using Pryvd.Commands;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Jobs;
using Pryvd.Model.Projects;
using Pryvd.Rpc;

namespace Pryvd.Operations;

/// <summary>
/// Validates a request to clone a component or to try an update on a clone (a rehearsal), and converts the request into a job.
/// </summary>
/// <param name="Current">The spec of the version that currently runs on the data to be cloned.</param>
/// <param name="Next">For a rehearsal (a trial update on a clone), the new spec to try. Otherwise null.</param>
internal sealed record CloneRequest(CreateCloneRequest Request, ComponentSpec Current, ComponentSpec? Next)
{
    /// <summary>
    /// Maximum length of the component spec that is stored in the job record. It is below the size limit of a job record, to
    /// leave room for the job's other values.
    /// </summary>
    private const int MaxSpecCharacters = Limits.JobCharacters - (16 << 10);

    private const int MaxIdLength = 64;

    public string Name => Next is null ? Request.Name : RehearsalJob.CloneNameOf(Current.Name);

    /// <summary>Why the clone cannot be cut off from the network and the host's files, or null if it can.</summary>
    public string? IsolationObstacle => Clones.FindIsolationObstacle(Current) ?? Clones.FindIsolationObstacle(Next ?? Current);

    /// <param name="files">The component specs parsed from the files in the request.</param>
    /// <exception cref="Grpc.Core.RpcException">The component cannot be cloned.</exception>
    public static CloneRequest Parse(ClusterState state, CreateCloneRequest request, IReadOnlyList<ComponentSpec> files)
    {
        var name = Clip.To(request.Component, Names.MaxName);
        if (state.Running.Components.GetValueOrDefault(request.Component) is not { Deleting: false } component)
        {
            throw Errors.NotFound($"There is no project '{name}'; 'pryvd ps' shows the existing ones.");
        }

        if (component.Spec.Cloned is { } clone)
        {
            throw Errors.Invalid($"{name} is itself a clone. Clone {clone.Of} instead.");
        }

        if (component.Spec.WithAllParts().Count == 0)
        {
            throw Errors.Invalid($"{name} cannot be cloned: it has no instances, or has an instance on each node.");
        }

        var next = files.FirstOrDefault(spec => spec.Name == component.Name);
        if (files.Count > 0 && next is null)
        {
            throw Errors.Invalid($"The files do not define the component {name}.");
        }

        // Use the instance's own spec. During an update, its data may still belong to the previous version.
        var current = BackupJob.SourceAssignment(state, new InstanceId(component.Name, 0))?.Spec ?? component.Spec;
        return new CloneRequest(request, current with { Count = component.Spec.Count }, next);
    }

    /// <summary>Returns the change that creates the clone and starts its job.</summary>
    /// <exception cref="Grpc.Core.RpcException">The clone would not be a valid component.</exception>
    public JobChange ToJob(bool isIsolated)
    {
        var clone = CloneJob.Create(Current, SpecOf(Current, isIsolated), Sources());
        if (Next is null)
        {
            return clone;
        }

        if (Current.KeepsData && (Current.WithAllParts().Parts.Count > 0) != (Next.WithAllParts().Parts.Count > 0))
        {
            throw Errors.Conflict(
                $"The new version of {Current.Name} would not find its data, because adding or removing 'parts' changes "
                    + "the layout of the data folder."
            );
        }

        var next = SpecOf(Next with { Count = Current.WithAllParts().Count }, isIsolated);
        return SpecJson.Write(next).Length <= MaxSpecCharacters
            ? RehearsalJob.Create(clone, next, Request.Keep)
            : throw Errors.Invalid(
                $"--rehearse supports a component file of at most {MaxSpecCharacters >> 10} KiB, including templates."
            );
    }

    private ComponentSpec SpecOf(ComponentSpec original, bool isIsolated)
    {
        var spec = Clones.SpecOf(original, Name, isIsolated);
        return SpecRules.Validate(spec) is [var error, ..]
            ? throw Errors.Invalid($"{original.Name} cannot be cloned: {error.Message}.")
            : spec;
    }

    private List<DataSource> Sources()
    {
        var instances = DataSet.Create(Current).Instances;
        if (Request.Sources is [{ Instance.Length: > 0 } only])
        {
            var owner = RequestParser.ParseInstance(only.Instance).First;
            return instances.Contains(owner)
                ? [.. instances.Select(instance => instance == owner ? SourceOf(only) : new LiveSource())]
                : throw Errors.Conflict($"That copy belongs to {owner}, which is not an instance of {Current.Name}.");
        }

        var count = instances.Count;
        if (Request.Sources.Count == 0 || count == 0)
        {
            return [.. Enumerable.Repeat(new LiveSource(), count)];
        }

        if (Request.Sources.Count != count)
        {
            throw Errors.Conflict($"{Current.Name} has {count} instances, but {Request.Sources.Count} copies were specified.");
        }

        return [.. Request.Sources.Select(SourceOf)];
    }

    private static DataSource SourceOf(CloneSource source)
    {
        var id = RecoveryPoint.Parse(source.Id).Backup;
        var isId = id.Length is > 0 and <= MaxIdLength && id.All(char.IsAsciiHexDigit);
        if (!isId || (source.NodeId.Length > 0 && !Names.IsName(source.NodeId)))
        {
            throw Errors.Invalid($"'{Clip.To(source.Id, MaxIdLength)}' is not the id of a copy or a backup.");
        }

        return DataSource.FromRequest(source.NodeId, source.Id);
    }
}
