using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Specs;

namespace Pryvd.Cli.Client;

/// <summary>The short output of applying a compose project, which names services instead of instances.</summary>
internal sealed class ProjectReport(Call call, string name, AppliedProject project)
{
    private IReadOnlyList<string> _knownRisks = [];
    private bool _isNew;

    /// <summary>Call this before the change, so that an update repeats no note that was already true.</summary>
    public async Task PrepareAsync(PlanComponentsReply plan)
    {
        _isNew = plan.Components.All(diff => diff.Change == "new");
        if (!_isNew && await ReadAsync(call, name, withParts: false) is { } current)
        {
            _knownRisks = current.MachineLoss;
        }
    }

    public IEnumerable<string> Changes(IEnumerable<ComponentDiff> components)
    {
        var before = project.Existing.Versions.Take(1).SelectMany(spec => spec.WithAllParts().Parts).Select(part => part.Name);
        return components.SelectMany(diff => ProjectChangeText.Lines(diff, [.. before], project.Imported.Services));
    }

    public IEnumerable<string> Notes(PlanComponentsReply plan) =>
        ComponentFormatter
            .Waits(
                call,
                from wait in plan.Waits
                where !wait.WaitsForTurn
                select new PlanWait(wait) { Instance = NamespaceName.Local(wait.Instance) }
            )
            .Concat(plan.Notes.Except(_knownRisks).Select(note => $"  ! {note}"));

    /// <summary>Prints where the services of a new project run. A terminal already shows that.</summary>
    public async Task PrintServicesAsync()
    {
        if (_isNew && !call.Terminal.Colours && await ReadAsync(call, name, withParts: true) is { } current)
        {
            ServiceStatus.Table(ServiceStatus.ListOf(current.Component)).Print(call.Terminal);
        }
    }

    public async Task PrintUrlsAsync(Component component)
    {
        // A port on all nodes comes first, because scripts read the last line as the address of the site.
        var urls = ServiceStatus
            .ListOf(component)
            .SelectMany(service => service.Urls)
            .Distinct()
            .OrderByDescending(url => url.StartsWith('*'))
            .ToList();
        if (_isNew && ServiceStatus.SitesOf(component).Any() && await IsHttpsOffAsync())
        {
            Report.Note(call.Terminal, "HTTPS is not enabled; 'pryvd https enable EMAIL' serves the routes on every node.");
        }

        urls.ForEach(url => call.Terminal.Out.WriteLine(Visible.Sanitize(url)));
    }

    /// <summary>Returns null after a failure, because these reads only add to the output of a change that has succeeded.</summary>
    public static Task<GetComponentReply?> ReadAsync(Call call, string name, bool withParts) =>
        ReadAsync(call, new GetComponentRequest { Name = name, Parts = withParts });

    public static async Task<GetComponentReply?> ReadAsync(Call call, GetComponentRequest request)
    {
        try
        {
            var reply = await call.Once(options => call.Daemon.Components.GetComponentAsync(request, options));
            return reply.Component is null ? null : reply;
        }
        catch (RpcException) when (!call.Stop.IsCancellationRequested)
        {
            return null;
        }
    }

    private async Task<bool> IsHttpsOffAsync()
    {
        try
        {
            await call.Once(options => call.Daemon.Routes.GetHttpsStatusAsync(new GetHttpsStatusRequest(), options));
            return false;
        }
        catch (RpcException failure) when (!call.Stop.IsCancellationRequested)
        {
            return failure.StatusCode == StatusCode.NotFound;
        }
    }
}
