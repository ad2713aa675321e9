using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;
using Pryvd.Model.Projects;

namespace Pryvd.Cli.Client;

/// <summary>Stops and starts services of a deployed project, and waits for their containers.</summary>
internal sealed class ProjectServices(Call call, string project)
{
    /// <summary>Each poll lengthens the interval by this much, so that a short wait ends promptly and a long one is cheap.</summary>
    private const int PollStepMs = 5;
    private const int MaxPollIntervalMs = 200;

    /// <summary>How long a node may fail to start a container before the command gives up.</summary>
    private static readonly TimeSpan FailureGracePeriod = TimeSpan.FromSeconds(15);

    public static bool HasExited(Part container) => container.State is "done" or ComponentFormatter.GaveUp;

    public static IReadOnlyList<string> NamesIn(Component component) =>
        [.. Model.Components.SpecJson.Read(component.SpecJson).WithAllParts().Parts.Select(part => part.Name)];

    /// <summary>Returns the containers of some services, on all nodes.</summary>
    public static IEnumerable<(string Service, Instance Instance, Part Container)> ContainersOf(
        Component component,
        IEnumerable<string> services
    ) =>
        from process in Model.Components.SpecJson.Read(component.SpecJson).WithAllParts().PartProcesses
        where services.Contains(process.Part.Name)
        from instance in component.Instances
        from container in instance.PartStates
        where container.Id == $"{instance.Id}/{process.Name}"
        select (process.Part.Name, instance, container);

    /// <summary>Returns null if the project is not deployed.</summary>
    public async Task<GetComponentReply?> FindAsync()
    {
        try
        {
            return await ReadAsync() is { Component.Deleting: false } found ? found : null;
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            return null;
        }
    }

    public Task<WriteReply> ChangeAsync(ServiceChange change)
    {
        var request = new ChangeComponentRequest
        {
            Target = project,
            Change = "services",
            Services = change,
        };
        return call.Write(
            (id, options) =>
                call.Daemon.Components.ChangeComponentAsync(new ChangeComponentRequest(request) { RequestId = id }, options)
        );
    }

    public async Task WaitStoppedAsync(IReadOnlyList<string> services)
    {
        var stopped = await WaitAsync(component =>
            ContainersOf(component, services)
                .Where(item =>
                    item.Container.State is not ("stopped" or "data_lost") && item.Instance.State != ComponentFormatter.Unknown
                )
                .Select(item => Describe(item.Container))
                .FirstOrDefault()
        );
        foreach (
            var (_, instance, container) in ContainersOf(stopped, services)
                .Where(item => item.Instance.State == ComponentFormatter.Unknown)
        )
        {
            Report.Note(call.Terminal, $"{call.NameOf(container.Id)} may still run: {instance.Detail}.");
        }
    }

    /// <summary>Waits until the services are healthy or have finished. Without services, waits for the project.</summary>
    /// <param name="reruns">By container, the number of a run that does not count, and is repeated if it has ended.</param>
    /// <exception cref="CliException">A service has failed, or the time is up.</exception>
    public async Task<Component> WaitStartedAsync(IReadOnlyList<string> services, IReadOnlyDictionary<string, long> reruns)
    {
        var grace = Deadline.In(FailureGracePeriod);
        var requested = new HashSet<string>(StringComparer.Ordinal);
        return await WaitAsync(async component =>
        {
            var awaited = component.Instances.FirstOrDefault(instance => IsAwaited(instance, services)) is { } idle
                ? $"{call.NameOf(idle.Id)} {idle.Missing}"
                : null;
            foreach (
                var (service, _, container) in ContainersOf(component, services)
                    .Where(item => item.Instance.Role != "follower" && item.Instance.State != ComponentFormatter.Scheduled)
            )
            {
                var isOld = HasExited(container) && reruns.TryGetValue(container.Id, out var run) && run == container.Run;
                if (isOld && requested.Add(container.Id))
                {
                    await call.Once(options =>
                        call.Daemon.Components.RestartPartAsync(new RestartPartRequest { Part = container.Id }, options)
                    );
                }

                var hasFailed = container.State switch
                {
                    ComponentFormatter.GaveUp => !isOld,
                    "failed" or "unhealthy" => grace.IsExpired,
                    var state => state is "crash_loop" or "data_lost",
                };
                if (hasFailed)
                {
                    throw CliException.Failed(
                        Model.Sentence.WithPeriod(Describe(container)),
                        $"'{Suggestion.Logs.For($"{project}/{service}")}' shows its output"
                    );
                }

                if (isOld || container.State is not ("healthy" or "done" or ComponentFormatter.Scheduled))
                {
                    awaited ??= Describe(container);
                }
            }

            return awaited;
        });
    }

    private bool IsAwaited(Instance instance, IReadOnlyList<string> services) =>
        instance.Missing.Length > 0
        && (!instance.Wanted || services.Count == 0)
        && services.Select(service => MemberNames.Create(project, service)).Append(project).Contains(instance.Id.Split('/')[0]);

    private static string Describe(Part container) =>
        $"{container.Id} is in the state {container.State}{(container.Detail.Length > 0 ? $": {container.Detail}" : "")}";

    private Task<GetComponentReply> ReadAsync() =>
        call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = project, Parts = true }, options)
        );

    private Task<Component> WaitAsync(Func<Component, string?> findAwaited) =>
        WaitAsync(component => Task.FromResult(findAwaited(component)));

    /// <summary>Polls, because only its own node knows the state of a container.</summary>
    private async Task<Component> WaitAsync(Func<Component, Task<string?>> findAwaited)
    {
        var deadline = Deadline.In(call.LongTimeout);
        for (var delayMs = PollStepMs; ; delayMs = Math.Min(delayMs + PollStepMs, MaxPollIntervalMs))
        {
            var component = (await ReadAsync()).Component;
            if (await findAwaited(component) is not { } awaited)
            {
                return component;
            }

            if (deadline.IsExpired)
            {
                throw CliException.Failed(
                    $"After {DurationText.Format(call.LongTimeout)}, {Model.Sentence.WithPeriod(awaited)}",
                    $"the cluster keeps trying; 'pryvd ps {project}' shows the progress"
                );
            }

            await Task.Delay(TimeSpan.FromMilliseconds(delayMs), call.Terminal.Clock, call.Stop);
        }
    }
}
