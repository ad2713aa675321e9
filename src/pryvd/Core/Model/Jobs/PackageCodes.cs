namespace Pryvd.Model.Jobs;

/// <summary>The <see cref="WorkResult.Code"/>s of <see cref="JobWork.Inspect"/> and <see cref="JobWork.Patch"/>.</summary>
internal static class PackageCodes
{
    /// <summary>Updates wait that can be installed while instances run.</summary>
    public const string Updates = "updates";

    /// <summary>The node must be drained first, because its container engine will be upgraded or its machine rebooted.</summary>
    public const string Drain = "drain";

    /// <summary>The updates are installed, and the machine needs a reboot.</summary>
    public const string Reboot = "reboot";

    /// <summary>The updates are installed, and instances use replaced files.  The output of an installation lists them.</summary>
    public const string Restart = "restart";

    /// <summary>An installation has not finished, or has left dependencies broken.</summary>
    public const string Repair = "repair";

    /// <summary>pryvd cannot update this machine. The result's detail says why.</summary>
    public const string Unmanaged = "unmanaged";
}
