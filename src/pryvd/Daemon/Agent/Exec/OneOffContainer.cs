using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Images;
using Pryvd.Agent.Runner;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>A container that lasts for one session, in an instance that keeps running.</summary>
internal sealed class OneOffContainer : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    /// <summary>Includes the transfer of a new image.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(15);

    private readonly AgentContext _context;
    private readonly PartSpec _service;
    private readonly ProgramOrder _order;
    private readonly Assignment _assignment;
    private readonly bool _isAttached;

    /// <param name="isAttached">
    /// Whether the session's command is the main process. Otherwise the container idles, and the command runs beside that.
    /// </param>
    public OneOffContainer(AgentContext context, Assignment parent, PartSpec service, ProgramOrder order, bool isAttached)
    {
        (_context, _service, _order, _isAttached) = (context, OneOffSpecs.WithCommand(service, order), order, isAttached);
        var spec = isAttached ? OneOffSpecs.Attached(_service, order) : OneOffSpecs.Idle(_service);
        _assignment = context.ExecSessions.OneOffs.Add(
            context.Session.Store.Read().State,
            parent,
            spec,
            context.Session.Clock.GetUtcNow().ToUnixTimeMilliseconds()
        );
    }

    public Assignment Assignment => _assignment;

    /// <summary>Waits for the container, and returns the session's command.</summary>
    /// <exception cref="Grpc.Core.RpcException">The container did not start.</exception>
    public async Task<CommandRequest> StartAsync(CancellationToken cancel)
    {
        var deadline = Hosting.Deadline.In(StartTimeout);
        while (true)
        {
            var runtime = _context.ExecSessions.OneOffs.StateOf(_assignment);
            if (_isAttached && runtime?.Current is { } waiting && runtime.IsUpToDate(waiting))
            {
                return ExecCommandBuilder.InContainer((waiting.Instance, waiting.Run), _order) with { Attaches = true };
            }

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
            { LastEnd: { } last } when runtime.IsUpToDate(last) => _isAttached
                ? last.End!.Reason
                : $"its image needs 'sh' and 'sleep'. {last.End!.Reason}".TrimEnd(),
            { Status.State: InstanceState.Failed or InstanceState.DataLost } => runtime.Status.Detail,
            _ => isLate
                ? $"it was not ready after {StartTimeout.TotalMinutes} minutes. {runtime?.Status?.Detail}".TrimEnd()
                : null,
        };
    }

    /// <summary>Returns what the engine would run as the container's main process.</summary>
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

        List<string> line = [.. entrypoint, .. _service.Command.Count > 0 ? Expand(_service.Command) : command];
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
