using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Components;
using Component = Pryv.V1.Component;

namespace Pryvd.Cli.Client;

/// <summary>
/// Tries a new project without the standby that it got by default, because a few programs refuse a FUSE file system. If that does not
/// help, or only the first start needed it, the project gets its standby back.
/// </summary>
/// <param name="apply">Applies the same file with or without the standby.</param>
internal sealed class PlainFolderFallback(Call call, string name, Func<bool, Task> apply)
{
    /// <summary>Returns null unless the project runs in the end.</summary>
    public async Task<IReadOnlyList<Component>?> TryAsync(Func<Task<IReadOnlyList<Component>>> waitUntilHealthy)
    {
        var reply = await call.Read(options =>
            call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = name, Parts = true }, options)
        );
        if (!HasCrashingWriter(reply.Component))
        {
            return null;
        }

        Report.Note(call.Terminal, "a service with data keeps crashing. Trying once without the mirror of the standby.");
        if (await TryStartAsync(withStandby: false) is null)
        {
            await apply(true);
            return null;
        }

        Report.Note(call.Terminal, "it starts without the mirror. Trying the mirror again.");
        if (await TryStartAsync(withStandby: true) is { } mirrored)
        {
            return mirrored;
        }

        Report.Note(
            call.Terminal,
            $"{name} does not start on the mirror, so it has no standby. 'x-pryvd: {{ standby: 1m }}' copies its data without one."
        );
        return await TryStartAsync(withStandby: false);

        async Task<IReadOnlyList<Component>?> TryStartAsync(bool withStandby)
        {
            await apply(withStandby);
            try
            {
                return await waitUntilHealthy();
            }
            catch (CliException failure) when (failure.ExitCode == ExitCode.Failed)
            {
                return null;
            }
        }
    }

    private static bool HasCrashingWriter(Component component)
    {
        var writers = SpecJson.Read(component.SpecJson).Parts.Where(StandIns.WritesData).Select(part => $"/{part.Name}").ToList();
        return component
            .Instances.SelectMany(instance => instance.PartStates)
            .Any(part =>
                part.State is "crash_loop" or ComponentFormatter.GaveUp
                && writers.Exists(writer => part.Id.EndsWith(writer, StringComparison.Ordinal))
            );
    }
}
