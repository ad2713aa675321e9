namespace Pryvd.Guard;

/// <summary>Command-line options of the guard process, which supervises the instances on a node.</summary>
/// <param name="DataDir">The data folder of the daemon that this guard process serves.</param>
/// <param name="Socket">Socket path, or null for the default in the data folder.</param>
/// <param name="Detach">Whether to run in a new Unix session and close the standard streams when ready.</param>
public sealed record GuardOptions(string DataDir, string? Socket, bool Detach)
{
    public const string Verb = "guard";
    public const string DataDirFlag = "--data-dir";
    public const string SocketFlag = "--socket";
    public const string DetachFlag = "--detach";
    public const string DefaultDataDir = "/var/lib/pryvd";

    /// <summary>
    /// Parses the usual command line of the guard process, which supervises the instances. The full CLI parser is avoided,
    /// because it would take a third of that process's memory. Returns null for other command lines, which the CLI then handles.
    /// </summary>
    public static GuardOptions? Read(IReadOnlyList<string> arguments)
    {
        var options = new GuardOptions(DefaultDataDir, null, false);
        for (var i = 1; i < arguments.Count; i++)
        {
            var value = i + 1 < arguments.Count ? arguments[i + 1] : null;
            switch (arguments[i])
            {
                case DetachFlag:
                    options = options with { Detach = true };
                    break;
                case DataDirFlag when value is { Length: > 0 }:
                    (options, i) = (options with { DataDir = value }, i + 1);
                    break;
                case SocketFlag when value is { Length: > 0 }:
                    (options, i) = (options with { Socket = value }, i + 1);
                    break;
                default:
                    return null;
            }
        }

        return arguments.Count > 0 && arguments[0] == Verb ? options : null;
    }
}
