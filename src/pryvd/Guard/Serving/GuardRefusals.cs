using Pryv.Internal.V1;
using Pryvd.Guard.Containers;

namespace Pryvd.Guard.Serving;

/// <summary>Converts exceptions to the rejections that callers receive.</summary>
internal static class GuardRefusals
{
    public static GuardRefusal Of(GuardException reason) => new()
    {
        Message = reason.Message,
        EngineSilent = reason is EngineSilenceException or EngineMissingException,
        Busy = reason is GuardBusyException,
    };
}
