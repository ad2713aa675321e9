using Pryv.Internal.V1;

namespace Pryvd.Guard;

/// <summary>Validates a start request before anything is done for it.</summary>
internal static class OrderCheck
{
    private const int MostFiles = 100;
    private const long LeastFileBytes = 4 << 10;

    /// <summary>Returns an error message, or null if the request is valid.</summary>
    public static string? Fault(GuardOrder order)
    {
        if (!new RunKey(order.Component, order.Ordinal, order.Run, order.Part).IsSound)
        {
            return $"'{order.Component}/{order.Ordinal}' run {order.Run} cannot be the name of a run.";
        }

        if (Strings(order).Any(text => text.Contains('\0')))
        {
            return "The command, the environment or a path contains a zero byte.";
        }

        if (order.Environment.FirstOrDefault(entry => entry.IndexOf('=') <= 0) is { } line)
        {
            return $"'{line}' is not a valid variable: it must be NAME=VALUE.";
        }

        if (!Path.IsPathFullyQualified(order.LogFolder))
        {
            return $"The log folder '{order.LogFolder}' is not an absolute path.";
        }

        if (order.LogFiles is < 1 or > MostFiles || order.LogFileBytes < LeastFileBytes)
        {
            return $"Logs of {order.LogFiles} files of {order.LogFileBytes} bytes are not possible: keep 1 to {MostFiles} files of at least {LeastFileBytes} bytes.";
        }

        return null;
    }

    /// <summary>
    /// Additional checks for a process that runs directly on the host. For a container, the image provides the command, search
    /// path and working directory.
    /// </summary>
    public static string? FaultOutside(GuardOrder order)
    {
        if (order.Command.Count == 0)
        {
            return "The command is empty.";
        }

        if (!Path.IsPathFullyQualified(order.Command[0]))
        {
            return $"The program '{order.Command[0]}' is not an absolute path.";
        }

        if (!Path.IsPathFullyQualified(order.WorkingDirectory))
        {
            return $"The working directory '{order.WorkingDirectory}' is not an absolute path.";
        }

        return null;
    }

    private static IEnumerable<string> Strings(GuardOrder order) =>
        [.. order.Command, .. order.Environment, order.WorkingDirectory, order.LogFolder, order.User];
}
