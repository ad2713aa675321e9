using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// A container that lasts for one session, in an instance that keeps running. It idles, and the session's command runs in
/// it.
/// </summary>
internal sealed class OneOffContainer : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>Includes the transfer of a new image.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(15);

    private readonly AgentContext _context;
    private readonly PartSpec _service;
    private readonly ProgramOrder _order;
    private readonly Assignment _assignment;

    public OneOffContainer(AgentContext context, Assignment parent, PartSpec service, ProgramOrder order)
    {
        (_context, _service, _order) = (context, service, order);
        var settings = service.Container.ToDictionary();
        settings[ContainerSettings.Entrypoint] = ShellContainer.Idle;
        if (order.NewContainer is { WorkingDirectory: { Length: > 0 } folder })
        {
            settings["working_dir"] = [folder];
        }

        var idle = service with { Container = settings, Command = [], Stop = ShellContainer.Kill };
        _assignment = context.ExecSessions.OneOffs.Add(parent, idle, context.Session.Clock.GetUtcNow().ToUnixTimeMilliseconds());
    }

    /// <summary>Waits for the container, and returns the session's command.</summary>
    /// <exception cref="Grpc.Core.RpcException">The container did not start.</exception>
    public async Task<CommandRequest> StartAsync(CancellationToken cancel)
    {
        var deadline = Hosting.Deadline.In(StartTimeout);
        while (true)
        {
            var runtime = _context.ExecSessions.OneOffs.StateOf(_assignment);
            if (runtime is { Current: { IsStarting: false } run, Configuration: { } configuration } && runtime.IsUpToDate(run))
            {
                var command = ExecCommandBuilder.InContainer((run.Instance, run.Run), _order);
                return _order.NewContainer is null ? command : command with { Command = CommandLine(configuration) };
            }

            if (FindFailure(runtime, deadline.IsExpired) is { } failure)
            {
                throw Errors.Conflict(
                    $"No container could be started for {_assignment.Owner}: {Model.Sentence.WithPeriod(failure)}"
                );
            }

            await Task.Delay(PollInterval, _context.Session.Clock, cancel);
        }
    }

    public void Dispose()
    {
        try
        {
            // An image that is not deployed yet stays for the deploy that usually follows.
            new OwnedImages(_context.Self.Paths).Renew(_service.Image!.Id);
        }
        finally
        {
            _context.ExecSessions.OneOffs.Remove(_assignment);
        }
    }

    private string? FindFailure(InstanceRuntime? runtime, bool isLate)
    {
        if (!OneOffs.Fits(_assignment, _context.Session.Store.Read().State.Running.Assignments.Find(_assignment.Instance.Parent)))
        {
            return "its project was stopped, moved or changed meanwhile; try again";
        }

        return runtime switch
        {
            { LastEnd: { } last } when runtime.IsUpToDate(last) =>
                $"its image needs 'sh' and 'sleep'. {last.End!.Reason}".TrimEnd(),
            { Status.State: InstanceState.Failed or InstanceState.DataLost } => runtime.Status.Detail,
            _ => isLate
                ? $"it was not ready after {StartTimeout.TotalMinutes} minutes. {runtime?.Status?.Detail}".TrimEnd()
                : null,
        };
    }

    /// <summary>As in container engines, a replaced entry point also discards the default command that belongs to it.</summary>
    private List<string> CommandLine(Configuration configuration)
    {
        var environment = StartRequestBuilder.EnvironmentOf(_assignment, _context.Self, _context.Session.Epoch, configuration);
        IEnumerable<string> Expand(IEnumerable<string> words) =>
            words.Select(word => StartRequestBuilder.Interpolate(word, environment, configuration.Values));

        var image = ReadImage();
        (IEnumerable<string> entrypoint, IEnumerable<string> command) = (image.Entrypoint, image.Command);
        if (_service.Container.TryGetValue(ContainerSettings.Entrypoint, out var own))
        {
            (entrypoint, command) = (Expand(own is [""] ? [] : own), []);
        }

        if (_order.NewContainer.HasEntrypoint)
        {
            var words = SplitCommand.Split(_order.NewContainer.Entrypoint)
                ?? throw Errors.Invalid("A quote in the entry point is not closed.");
            (entrypoint, command) = (words.Arguments, []);
        }
        else if (_service.Command.Count > 0)
        {
            command = Expand(_service.Command);
        }

        List<string> line = [.. entrypoint, .. _order.Command.Count > 0 ? _order.Command : command];
        return line.Count > 0 ? line : throw Errors.Invalid($"{_service.Name} has no command of its own; name one.");
    }

    private ImageConfig ReadImage()
    {
        var id = ImageInfo.Read(_context.Self.Paths.Version(VersionKey.For(_assignment)))!.Id;
        try
        {
            return ImageConfigs.Parse(_context.Images.Engine.Find($"/images/{id}/json")?.GetProperty("Config") ?? default);
        }
        catch (Guard.GuardException failure)
        {
            throw new DriverException(failure.Message, failure);
        }
    }
}
