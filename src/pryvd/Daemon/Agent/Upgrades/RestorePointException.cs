namespace Pryvd.Agent.Upgrades;

/// <param name="wasPromised">Whether the copy from before the deploy was used up, so that the data now has none.</param>
internal sealed class RestorePointException(string message, bool wasPromised) : Exception(message)
{
    public bool WasPromised => wasPromised;
}
