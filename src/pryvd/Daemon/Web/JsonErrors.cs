using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Pryvd.Web;

/// <summary>
/// Formats errors for HTTP as {"error":{"code":"NOT_FOUND","message":"..."}}, either as the response or as the last line of a
/// stream.
/// </summary>
internal static partial class JsonErrors
{
    /// <summary>
    /// JSON options that use minimal escaping, so that quotes stay readable. This is safe because the content type stops browsers
    /// from treating the response as HTML.
    /// </summary>
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Text(Status status) =>
        Encoding.UTF8.GetBytes(
            new JsonObject
            {
                ["error"] = new JsonObject
                {
                    ["code"] = WordBoundary().Replace(status.StatusCode.ToString(), "_$0").ToUpperInvariant(),
                    ["message"] = status.Detail,
                },
            }.ToJsonString(Readable) + "\n"
        );

    /// <summary>Writes an error response. The response must not have started yet.</summary>
    public static async Task WriteAsync(HttpContext http, Status status)
    {
        http.Response.StatusCode = HttpStatus(status.StatusCode);
        http.Response.ContentType = JsonApi.ContentType;
        await http.Response.Body.WriteAsync(Text(status), http.RequestAborted);
    }

    private static int HttpStatus(StatusCode code) =>
        code switch
        {
            StatusCode.InvalidArgument or StatusCode.OutOfRange => StatusCodes.Status400BadRequest,
            StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
            StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
            StatusCode.NotFound => StatusCodes.Status404NotFound,
            StatusCode.FailedPrecondition or StatusCode.Aborted or StatusCode.AlreadyExists => StatusCodes.Status409Conflict,
            StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
            StatusCode.Cancelled => StatusCodes.Status499ClientClosedRequest,
            StatusCode.Unimplemented => StatusCodes.Status405MethodNotAllowed,
            StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
            StatusCode.DeadlineExceeded => StatusCodes.Status504GatewayTimeout,
            _ => StatusCodes.Status500InternalServerError,
        };

    [GeneratedRegex("(?<=[a-z])[A-Z]")]
    private static partial Regex WordBoundary();
}
