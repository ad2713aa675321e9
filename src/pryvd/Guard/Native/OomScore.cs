namespace Pryvd.Guard.Native;

/// <summary>
/// Keeps child processes from inheriting the guard process's protection against the kernel's out-of-memory killer.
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
