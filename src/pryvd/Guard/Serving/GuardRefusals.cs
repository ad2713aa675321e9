using Pryv.Internal.V1;
using Pryvd.Guard.Containers;

namespace Pryvd.Guard.Serving;

/// <summary>Tells callers why something was not done.</summary>
internal static class GuardRefusals
{
    public static GuardRefusal Of(GuardException reason) => new()
    {
        Message = reason.Message,
        EngineSilent = reason is EngineSilenceException or EngineMissingException,
        Busy = reason is GuardBusyException,
    };
}
