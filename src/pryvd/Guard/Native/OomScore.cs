namespace Pryvd.Guard.Native;

/// <summary>
/// The guard may be protected from the OOM killer. The processes that it starts must not inherit that protection.
/// </summary>
internal static class OomScore
{
    public static void Reset(int pid)
    {
        try
        {
            File.WriteAllText($"/proc/{pid}/oom_score_adj", "0");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited or belongs to another user, so its score is left unchanged.
        }
    }
}
