using Pryv.Internal.V1;

namespace Pryvd.Guard;

/// <summary>Classifies and describes how an instance's program ended.</summary>
internal static class RunEnds
{
    /// <param name="exit">
    /// The exit code or signal. Null if unknown, because the process is not a child of the guard process or its systemd unit no
    /// longer exists.
    /// </param>
    public static GuardEnd Create(
        Run run,
        (int? ExitCode, int Signal)? exit,
        FenceCause killed,
        long nowBootMs,
        bool isOutOfMemory = false
    )
    {
        var end = new GuardEnd
        {
            Cause = CauseOf(run, exit is not null, killed, isOutOfMemory),
            Signal = exit?.Signal ?? 0,
            EndedBootMs = nowBootMs,
        };
        if (exit?.ExitCode is { } code)
        {
            end.ExitCode = code;
        }

        return end;
    }

    public static GuardEnd Lost(long nowBootMs) => new() { Cause = GuardEndCause.Lost, EndedBootMs = nowBootMs };

    public static string Describe(GuardEnd end)
    {
        var cause = end.Cause == GuardEndCause.OutOfMemory ? "out of memory" : end.Cause.ToString().ToLowerInvariant();
        return cause
            + end switch
            {
                { HasExitCode: true } => $", exit code {end.ExitCode}",
                { Signal: > 0 } => $", signal {end.Signal}",
                _ => ", exit code not known",
            };
    }

    private static GuardEndCause CauseOf(Run run, bool isKnown, FenceCause killed, bool isOutOfMemory)
    {
        if (killed == FenceCause.Lease || run.IsStoppedByLease)
        {
            return GuardEndCause.Fenced;
        }

        if (run.Record.StopAsked)
        {
            return GuardEndCause.Stopped;
        }

        if (isOutOfMemory)
        {
            return GuardEndCause.OutOfMemory;
        }

        return isKnown ? GuardEndCause.Exited : GuardEndCause.Lost;
    }
}
