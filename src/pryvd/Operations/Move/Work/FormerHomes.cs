using Pryvd.Model.Copies;

namespace Pryvd.Operations.Work;

internal static class FormerHomes
{
    public static readonly TimeSpan KeptFor = TimeSpan.FromMilliseconds(CopyPolicy.DefaultRetentionMs);
}
