using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Model.Components;
using Pryvd.Model.Schema;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>Derives the settings of a one-off container from those of its service.</summary>
internal static class OneOffSpecs
{
    /// <summary>As in container engines, a replaced entry point also discards the default command that belongs to it.</summary>
    public static PartSpec WithCommand(PartSpec service, ProgramOrder order)
    {
        var (settings, command) = (service.Container.ToDictionary(), service.Command);
        if (order.NewContainer is { WorkingDirectory: { Length: > 0 } folder })
        {
            settings["working_dir"] = [folder];
        }

        if (order.NewContainer is { HasEntrypoint: true })
        {
            var words = SplitCommand.Split(order.NewContainer.Entrypoint)
                ?? throw Errors.Invalid("A quote in the entry point is not closed.");
            settings[ContainerSettings.Entrypoint] = [.. words.Arguments.Select(Placeholders.Escape).DefaultIfEmpty("")];
            command = [];
        }

        return service with
        {
            Container = settings,
            Command = order.Command.Count > 0 ? [.. order.Command.Select(Placeholders.Escape)] : command,
            Stop = ShellContainer.Kill,
        };
    }

    /// <summary>Gives the main process the user, the variables and the terminal of the session.</summary>
    public static PartSpec Attached(PartSpec service, ProgramOrder order)
    {
        var (settings, environment) = (service.Container.ToDictionary(), service.Environment.ToDictionary());
        settings[EngineSettings.Attached] = [];
        settings.Remove(ContainerSettings.Terminal);
        if (order.Terminal is not null)
        {
            settings[ContainerSettings.Terminal] = [];
            environment["TERM"] = Placeholders.Escape(order.TerminalType);
        }

        if (order.User.Length > 0)
        {
            settings[EngineSettings.SessionUser] = [order.User];
        }

        foreach (var (name, value) in order.Environment)
        {
            environment[name] = Placeholders.Escape(value);
        }

        return service with
        {
            Container = settings,
            Environment = environment,
        };
    }

    public static PartSpec Idle(PartSpec service)
    {
        var settings = service.Container.ToDictionary();
        settings[ContainerSettings.Entrypoint] = ShellContainer.Idle;
        return service with { Container = settings, Command = [] };
    }
}
