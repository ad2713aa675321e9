namespace EndToEnd.Faults.Lab;

/// <summary>
/// A test that injects real network, disk or clock faults. It needs root on Linux and the tools from tests/install-lab.sh, and is
/// skipped with a reason if they are missing, unless PRYVD_REQUIRE_ALL=1.
/// </summary>
public sealed class LabFactAttribute : FactAttribute
{
    public LabFactAttribute(params string[] tools) => Skip = LabNeeds.FindSkipReason(tools);
}
