namespace Pryvd.Guard.Units;

/// <summary>The state of a unit as systemd reports it.</summary>
/// <param name="Active">The unit's ActiveState: active, activating, deactivating, failed or inactive.</param>
/// <param name="Sub">The unit's SubState, such as running or exited.</param>
/// <param name="Result">
/// The unit's Result property, such as success, exit-code, signal, core-dump, oom-kill or start-limit-hit.
/// </param>
/// <param name="WasActive">Whether the program was executed.</param>
/// <param name="Pid">Pid of the main process, even after it has exited; 0 for none.</param>
/// <param name="Code">How the process ended: 0 not yet, 1 exited, 2 killed by a signal, 3 dumped core.</param>
/// <param name="Status">Exit code, or number of the signal.</param>
internal sealed record UnitState(string Active, string Sub, string Result, bool WasActive, int Pid, int Code, int Status)
{
    private const int FirstStepStatus = 200;
    private const int LastStepStatus = 243;

    private const int CodeExited = 1;

    // Maps each exit code that systemd uses for a failure before the program starts to the setup step that failed. See "process
    // exit codes" in systemd.exec(5).
    private static readonly Dictionary<int, string> _steps = new()
    {
        [200] = "the program's working directory cannot be entered (200/CHDIR)",
        [203] =
            "permission denied, or the script's interpreter is missing, or the file is not an executable for this machine (203/EXEC)",
        [216] = "the program's group cannot be set (216/GROUP)",
        [217] = "the program's user cannot be set (217/USER)",
        [219] = "the program's control group cannot be created (219/CGROUP)",
    };

    /// <summary>
    /// Whether the unit is starting. This includes a queued start job, during which the unit is inactive and has never been
    /// active.
    /// </summary>
    public bool IsStarting => Active == "activating" || (Active == "inactive" && !WasActive && Code == 0);

    public bool IsRunning => Active == "active" && Sub != "exited";

    /// <summary>The main process has exited and its exit status can be read.</summary>
    public bool HasExited => Active == "failed" || (Active == "active" && Sub == "exited");

    public bool IsInactive => Active == "inactive";

    /// <summary>Why the program could not be executed. Null if the program was executed or is still starting.</summary>
    public string? StartFailure
    {
        get
        {
            if (WasActive || IsStarting || IsRunning)
            {
                return null;
            }

            if (Code == CodeExited && Status is >= FirstStepStatus and <= LastStepStatus)
            {
                return _steps.GetValueOrDefault(
                    Status,
                    $"a setup step failed before the program started (status {Status}, see systemd.exec(5))"
                );
            }

            return Code == 0 && Active == "failed" ? $"systemd reports '{Result}'" : null;
        }
    }

    /// <summary>
    /// The exit code or signal of the main process. Null if the process has not exited, or the unit no longer exists.
    /// </summary>
    public (int? ExitCode, int Signal)? Exit =>
        Code switch
        {
            0 => null,
            CodeExited => (Status, 0),
            _ => (null, Status),
        };

    public bool IsOutOfMemory => Result == "oom-kill";
}
