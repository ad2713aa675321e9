using Pryv.Internal.V1;

namespace Pryvd.Guard;

internal static class StartRequestValidator
{
    private const int MaxFiles = 100;
    private const long MinFileBytes = 4 << 10;

    /// <summary>Returns an error message, or null if the request is valid.</summary>
    public static string? Validate(GuardOrder request)
    {
        if (!new RunKey(request.Component, request.Ordinal, request.Run, request.Part).IsValid)
        {
            return $"'{request.Component}/{request.Ordinal}' run {request.Run} is not a valid process name.";
        }

        if (Strings(request).Any(text => text.Contains('\0')))
        {
            return "The command, the environment or a path contains a NUL character.";
        }

        if (request.Environment.FirstOrDefault(entry => entry.IndexOf('=') <= 0) is { } line)
        {
            return $"'{line}' is not a valid variable: it must be NAME=VALUE.";
        }

        if (!Path.IsPathFullyQualified(request.LogFolder))
        {
            return $"The log folder '{request.LogFolder}' is not an absolute path.";
        }

        if (request.LogFiles is < 1 or > MaxFiles || request.LogFileBytes < MinFileBytes)
        {
            return $"Invalid log settings ({request.LogFiles} files of {request.LogFileBytes} bytes): expected 1 to "
                + $"{MaxFiles} files of at least {MinFileBytes} bytes.";
        }

        return null;
    }

    /// <summary>
    /// Additional checks for a process that runs directly on the host. For a container, the image provides the command, search
    /// path and working directory.
    /// </summary>
    public static string? ValidateForHost(GuardOrder request)
    {
        if (request.Command.Count == 0)
        {
            return "The command is empty.";
        }

        if (!Path.IsPathFullyQualified(request.Command[0]))
        {
            return $"The program '{request.Command[0]}' is not an absolute path.";
        }

        if (!Path.IsPathFullyQualified(request.WorkingDirectory))
        {
            return $"The working directory '{request.WorkingDirectory}' is not an absolute path.";
        }

        return null;
    }

    private static IEnumerable<string> Strings(GuardOrder request) =>
        [.. request.Command, .. request.Environment, request.WorkingDirectory, request.LogFolder, request.User];
}
