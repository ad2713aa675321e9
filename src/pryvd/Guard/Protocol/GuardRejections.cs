using Pryv.Internal.V1;
using Pryvd.Guard.Containers;

namespace Pryvd.Guard.Protocol;

/// <summary>Converts exceptions to the rejections that callers receive.</summary>
internal static class GuardRejections
{
    public static GuardRefusal ToProto(GuardException reason) =>
        new()
        {
            Message = reason.Message,
            EngineSilent = reason is EngineUnresponsiveException or EngineMissingException,
            Busy = reason is GuardBusyException,
        };
}
