namespace Pryvd.Discovery;

/// <summary>Runs a command on this machine.</summary>
/// <param name="command">The program and its arguments.</param>
/// <param name="timeout">The command is killed after this time.</param>
/// <param name="maxOutput">Maximum size of the output in bytes. Further output is dropped.</param>
/// <param name="cancel">Kills the command.</param>
/// <returns>The output, and an error phrase to print after the program's name, or null on success.</returns>
public delegate Task<(string Output, string? Problem)> RunCommand(
    IReadOnlyList<string> command,
    TimeSpan timeout,
    int maxOutput,
    CancellationToken cancel
);
