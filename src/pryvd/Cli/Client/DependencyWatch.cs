using Pryv.V1;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Client;

/// <summary>Fails a deploy as soon as a service waits for one that has failed its health check, as docker compose does.</summary>
internal sealed class DependencyWatch(Call call, IReadOnlyList<ImportedService> services)
{
    /// <summary>The watch has only the states of instances, so those of services are polled.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(string Container, long Run), Deadline> _limits = [];

    private Task<GetComponentReply?>? _poll;
    private Deadline _nextPoll = Deadline.In(PollInterval);

    /// <summary>Never waits for the poll, which is slow while a node does not answer.</summary>
    /// <exception cref="CliException">A dependency is unhealthy.</exception>
    public async Task CheckAsync(Pryv.V1.Component component)
    {
        if (_poll is { IsCompleted: true })
        {
            var reply = await _poll;
            (_poll, _nextPoll) = (null, Deadline.In(PollInterval));
            if (reply?.Component.Version == component.Version && FindFailure(reply.Component) is { } failure)
            {
                throw failure;
            }
        }

        if (_poll is null && _nextPoll.IsExpired && NeedsOf(component).Any())
        {
            _poll = ProjectReport.ReadAsync(call, component.Name, withParts: true);
        }
    }

    private static IEnumerable<(string Service, string Needed)> NeedsOf(Pryv.V1.Component component) =>
        from part in SpecJson.Read(component.SpecJson).Parts
        from needed in part.After
        where needed.Value == PartStage.Healthy
        select (part.Name, needed.Key);

    /// <summary>The cluster ignores failed checks for a while after each start, but docker does not. Replicas need that time.</summary>
    private bool HasFailed(Pryv.V1.Component component, string service, Part container)
    {
        if (
            !container.HasFailedCheck
            || SpecJson
                .Read(component.SpecJson)
                .WithAllParts()
                .Parts.Any(part => part.Name == service && (part.IsReplicated || part.Archives))
            || services.FirstOrDefault(item => item.Name == service)?.TimeToFail is not { } limit
        )
        {
            return container.State == "unhealthy";
        }

        _limits.TryAdd((container.Id, container.Run), Deadline.In(limit));
        return _limits[(container.Id, container.Run)].IsExpired;
    }

    private CliException? FindFailure(Pryv.V1.Component component) =>
        (
            from need in NeedsOf(component)
            from waiting in ProjectServices.ContainersOf(component, [need.Service])
            where
                waiting.Instance is { Outdated: false, Note: not StuckInstances.Working } && waiting.Container.State == "starting"
            from failed in ProjectServices.ContainersOf(component, [need.Needed])
            where HasFailed(component, need.Needed, failed.Container)
            select CliException.Failed(
                $"{need.Service} cannot start, because {need.Needed} is unhealthy: {Model.Sentence.WithPeriod(failed.Container.Detail)}",
                $"'{Suggestion.Logs.For($"{component.Name}/{need.Needed}")}' shows its output. The cluster keeps trying"
                    + (
                        component.Update?.State == "updating"
                            ? $" until the update fails, and '{Suggestion.Rollback.For(component.Name)}' ends it now"
                            : ""
                    )
            )
        ).FirstOrDefault();
}
