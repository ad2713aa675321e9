using System.Globalization;
using Grpc.Core;
using Pryvd.Rpc;

namespace Pryvd.Cli.Client;

/// <summary>
/// Decides whether a failed call may be retried. The daemon can request or forbid a retry with gRPC's pushback trailer.
/// </summary>
internal static class RetryRule
{
    /// <summary>The trailer with the milliseconds to wait before a retry. A negative value forbids the retry.</summary>
    public const string PushbackTrailer = "grpc-retry-pushback-ms";

    /// <param name="wasReached">
    /// Whether the daemon has responded earlier in this command. If it has not, the daemon is assumed not to be running.
    /// </param>
    /// <returns>The minimum delay, or null if a retry is pointless.</returns>
    public static TimeSpan? Wait(RpcException failure, bool wasReached)
    {
        var pushback = PushbackOf(failure);
        return failure.StatusCode switch
        {
            _ when ConnectionFailure.Is(failure) => wasReached ? TimeSpan.Zero : null,
            StatusCode.Unavailable => pushback is null ? TimeSpan.Zero : NotNegative(pushback.Value),
            StatusCode.Aborted when pushback is not null => NotNegative(pushback.Value),
            _ => null,
        };
    }

    /// <summary>
    /// Returns whether a broken stream may be reopened. Also true if the daemon closed the stream because this client read too
    /// slowly.
    /// </summary>
    public static bool IsTransient(RpcException failure, bool wasReached, CancellationToken stop) =>
        !stop.IsCancellationRequested
        && (
            failure.StatusCode is StatusCode.ResourceExhausted or StatusCode.Aborted or StatusCode.Cancelled
            || Wait(failure, wasReached) is not null
        );

    private static TimeSpan? NotNegative(int milliseconds) => milliseconds < 0 ? null : TimeSpan.FromMilliseconds(milliseconds);

    private static int? PushbackOf(RpcException failure)
    {
        var text = failure.Trailers.FirstOrDefault(entry => entry.Key == PushbackTrailer)?.Value;
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var milliseconds)
            ? milliseconds
            : null;
    }
}
