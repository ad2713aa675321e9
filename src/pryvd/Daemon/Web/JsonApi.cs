using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Pryvd.Api;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Rpc;

namespace Pryvd.Web;

/// <summary>
/// Exposes the gRPC services of the local socket as a JSON API. GET requests can call the read-only methods. POST requests can
/// call all methods, but must arrive on the local socket or carry a token with the 'operate' permission.
/// </summary>
/// <param name="services">The methods of each service by their paths. A service is bound at its first call.</param>
internal sealed class JsonApi(IReadOnlyDictionary<string, Lazy<Dictionary<string, JsonMethod>>> services, AuditLog audit)
{
    private const string PublicPackage = "pryv.v1";
    public const string ContentType = "application/json";
    public const string LinesContentType = "application/x-ndjson";
    private const string LocalSocketHint = "On the node itself, use the local socket: curl --unix-socket /run/pryvd/pryvd.sock.";
    private const string JsonRequiredMessage =
        "A change over the network needs the header 'Content-Type: application/json', which protects against cross-site requests.";
    private const string SecretsLocalOnlyMessage =
        "Secrets are shown only on the local socket, where the kernel identifies the caller. Omit 'reveal', or use the local socket.";
    private static readonly JsonFormatter Formatter = new(JsonFormatter.Settings.Default.WithFormatDefaultValues(true));

    private IEnumerable<JsonMethod> Methods =>
        services.Values.SelectMany(service => service.Value.Values).OrderBy(method => method.Path, StringComparer.Ordinal);

    /// <summary>Creates the API from the public services of a gRPC server.</summary>
    public static JsonApi Create(WebApplication grpc)
    {
        var (audit, errors) = (grpc.Services.GetRequiredService<AuditLog>(), grpc.Services.GetRequiredService<CallErrors>());
        var access = grpc.Services.GetRequiredService<AccessCheck>();
        var services = grpc
            .Services.GetServices<GrpcService>()
            .Where(service => service.Package == PublicPackage)
            .ToDictionary(service => service.Name, service => new Lazy<Dictionary<string, JsonMethod>>(() => Bind(service)));
        return new JsonApi(services, audit);

        Dictionary<string, JsonMethod> Bind(GrpcService service)
        {
            var methods = new Dictionary<string, JsonMethod>(StringComparer.Ordinal);
            service.Bind(
                new JsonServiceBinder(service.Descriptor, methods, audit, access, errors, grpc.Lifetime.ApplicationStopping)
            );
            return methods;
        }
    }

    /// <summary>An OpenAPI document of all methods.</summary>
    public string Describe() => OpenApi.Generate(Methods);

    public static string Format(IMessage message) => Formatter.Format(message);

    /// <summary>Handles a request.</summary>
    /// <param name="path">The service and method; empty to list all methods.</param>
    public async Task HandleAsync(HttpContext http, string path)
    {
        try
        {
            http.Response.Headers.CacheControl = "no-store";
            if (path.Length == 0)
            {
                http.Response.ContentType = ContentType;
                await http.Response.WriteAsync(
                    List(mayChange: http.Features.Get<RemoteCaller>()?.MayOperate ?? RequestOrigin.IsLocalSocket(http))
                        .ToJsonString() + "\n",
                    http.RequestAborted
                );
                return;
            }

            var method = services.GetValueOrDefault(path.Split('/')[0])?.Value.GetValueOrDefault(path)
                ?? throw Errors.NotFound(
                    $"There is no method '{Clip.To(path, 80)}'; GET /v1 lists them."
                        + SpellingSuggestion.Hint(Clip.To(path, 80), Methods.Select(known => known.Path))
                );
            Authorize(http, method);
            var request = await JsonRequest.ReadAsync(http.Request, method.Request);
            if (MethodAccess.RevealsSecrets(request) && !RequestOrigin.IsLocalSocket(http))
            {
                throw Reject(http, method, SecretsLocalOnlyMessage);
            }

            await method.HandleAsync(request, http);
        }
        catch (RpcException rejection) when (!http.Response.HasStarted)
        {
            await JsonErrors.WriteAsync(http, rejection.Status);
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            // The caller has disconnected.
        }
    }

    private void Authorize(HttpContext http, JsonMethod method)
    {
        var isPost = HttpMethods.IsPost(http.Request.Method);
        if (
            isPost
            && (
                FindPostRejection(http)
                ?? (RequestOrigin.IsLocalSocket(http) || http.Request.HasJsonContentType() ? null : JsonRequiredMessage)
            )
                is { } reason
        )
        {
            throw Reject(http, method, reason);
        }

        if (!isPost && (method.Changes || !HttpMethods.IsGet(http.Request.Method)))
        {
            http.Response.Headers.Allow = method.Changes ? "POST" : "GET, POST";
            throw new RpcException(
                new Status(
                    StatusCode.Unimplemented,
                    $"{method.Path} must be called with {http.Response.Headers.Allow}, not with {http.Request.Method}."
                )
            );
        }
    }

    private RpcException Reject(HttpContext http, JsonMethod method, string reason)
    {
        audit.Refused(method.Path, http.Features.Get<RemoteCaller>());
        return new RpcException(new Status(StatusCode.PermissionDenied, reason));
    }

    /// <summary>Returns the reason why the caller may not use POST, or null if it may.</summary>
    private static string? FindPostRejection(HttpContext http)
    {
        if (RequestOrigin.IsLocalSocket(http))
        {
            return null;
        }

        if (http.Features.Get<RemoteCaller>() is not { } caller)
        {
            return $"This port accepts only GET, because it cannot identify the caller. {LocalSocketHint}";
        }

        return caller.MayOperate || caller.Grant is not null
            ? null
            : $"The token of {caller.Name} is read-only and allows only GET. Changes need a token with 'operate' in its "
                + $"line of http_token_file. {LocalSocketHint}";
    }

    private JsonObject List(bool mayChange) =>
        new()
        {
            ["mayChange"] = mayChange,
            ["methods"] = new JsonArray([
                .. Methods.Select(method =>
                    (JsonNode)
                        new JsonObject
                        {
                            ["path"] = "/v1/" + method.Path,
                            ["changes"] = method.Changes,
                            ["streams"] = method.Streams,
                            ["takes"] = new JsonArray([.. JsonRequest.Names(method.Request).Select(name => (JsonNode)name)]),
                        }
                ),
            ]),
        };
}
