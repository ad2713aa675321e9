using Pryv.V1;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Makes services run, whether they are stopped or have exited.</summary>
/// <param name="before">The project before the command, or null if it is new.</param>
internal sealed class ServiceStart(Call call, string project, Component? before, IReadOnlyList<string> services)
{
    private readonly ProjectServices _services = new(call, project);

    /// <summary>The services that must not run: new ones that are only created, and those with 0 replicas.</summary>
    public IReadOnlyList<string> Created { get; init; } = [];

    /// <summary>Whether a service that has exited with code 0 runs again.</summary>
    public Func<string, bool> RunsAgain { get; init; } = _ => true;

    /// <summary>The services whose exit is a failure.</summary>
    public IReadOnlyList<string> Servers { get; init; } = [];

    /// <summary>Whether the project has other services, which stay as they are.</summary>
    public bool IsPartial { get; init; }

    public bool StartsNothing => services.Count == 0;

    public IEnumerable<string> Lines => Stopped.Union(Idle.Select(item => item.Service)).Select(service => $"+ start {service}");

    /// <summary>Null if nothing changes, or if the whole project starts, which older nodes also support.</summary>
    public ServiceChange? Change =>
        Created.Count > 0 || (Stopped.Any() && (IsPartial || before!.StoppedServices.Count > 0))
            ? new ServiceChange
            {
                Start = { services },
                Stop = { Created },
                Activate = services.Count > 0,
            }
            : null;

    private IEnumerable<string> Stopped =>
        services.Where(service => before is not null && (before.Stopped || before.StoppedServices.Contains(service)));

    private IEnumerable<(string Service, Instance Instance, Part Container)> Idle =>
        before is null
            ? []
            : ProjectServices
                .ContainersOf(before, services)
                .Where(item =>
                    item.Instance.NextRunMs == 0
                    && (
                        item.Container.State == Formatting.ComponentFormatter.GaveUp
                        || (item.Container.State is "done" or "stopped" && RunsAgain(item.Service))
                    )
                );

    /// <summary>Call this once <see cref="Change"/> is committed.</summary>
    public async Task StartProjectAsync()
    {
        if (Change is null && Stopped.Any())
        {
            await ComponentChange.Send(call, project, "start");
        }
    }

    /// <exception cref="CliException">A service has failed.</exception>
    public async Task WaitAsync()
    {
        if (services.Count > 0 && (IsPartial || Lines.Any()))
        {
            await _services.WaitStartedAsync(services, Idle.ToDictionary(item => item.Container.Id, item => item.Container.Run));
        }
    }

    public async Task RequireServersAsync()
    {
        if (
            Servers.Count > 0
            && await _services.FindAsync() is { } now
            && ProjectServices
                .ContainersOf(now.Component, Servers)
                .FirstOrDefault(item => item.Container.State == "done" && item.Instance.NextRunMs == 0)
                .Service
                is { } exited
        )
        {
            throw CliException.Failed(
                $"{project}/{exited} has exited with code 0, so nothing serves its ports.",
                $"'{Suggestion.Logs.For($"{project}/{exited}")}' shows its output"
            );
        }
    }
}
