using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Namespaces;

namespace Pryvd.Api;

/// <summary>
/// Applies <see cref="AccessRules"/> to calls that have a credential or select a namespace. A call ends when its credential
/// stops working.
/// </summary>
internal sealed class AccessCheck(NodeHost host, ClusterBackups backups) : Interceptor
{
    private const string StatusMethod = "/pryv.v1.Cluster/GetStatus";
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan FirstMessageTimeout = TimeSpan.FromSeconds(1);

    public Logins Logins { get; } = new(host);

    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    ) => PermitOf(context) is { } permit ? UnaryAsync(permit, request, context, continuation) : continuation(request, context);

    public override async Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        if (PermitOf(context) is not { } permit)
        {
            return await continuation(requestStream, context);
        }

        TResponse reply = null!;
        await RunAsync(permit, context, async call => reply = await continuation(call.Checked(requestStream), call));
        return reply;
    }

    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    ) => PermitOf(context) is { } permit ? RunAsync(permit, context, async call =>
            {
                await call.CheckAsync((IMessage)request);
                await continuation(request, call.Filtered(responseStream), call);
            }) : continuation(request, responseStream, context);

    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    ) =>
        PermitOf(context) is { } permit
            ? DuplexAsync(permit, requestStream, context, call =>
                continuation(call.Checked(requestStream), call.Filtered(responseStream), call)
            )
            : continuation(requestStream, responseStream, context);

    /// <summary>Only its first message tells the audit log what a refused stream was for.</summary>
    private async Task DuplexAsync<TRequest>(
        Permit permit,
        IAsyncStreamReader<TRequest> requests,
        ServerCallContext context,
        Func<CheckedCall, Task> handle
    )
        where TRequest : class
    {
        var isAdmitted = false;
        try
        {
            await RunAsync(permit, context, call =>
            {
                isAdmitted = true;
                return handle(call);
            });
        }
        catch (RpcException refusal) when (refusal.StatusCode == StatusCode.PermissionDenied)
        {
            if (!isAdmitted)
            {
                using var timeout = new CancellationTokenSource(FirstMessageTimeout, host.Clock);
                await ((Task)requests.MoveNext(timeout.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (AuditedCalls.SubjectOf(requests.Current) is { Length: > 0 } subject)
            {
                AuditLog.SetSubject(context, subject);
            }

            throw;
        }
    }

    private Permit? PermitOf(ServerCallContext context)
    {
        var grant = Caller.GrantOf(context);
        var selected = context.GetHttpContext().Request.Headers[NamespaceName.Header].ToString();
        return grant is null && selected.Length == 0 ? null : new Permit(host, backups, context, grant, selected);
    }

    private async Task<TResponse> UnaryAsync<TRequest, TResponse>(
        Permit permit,
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
        where TRequest : class
        where TResponse : class
    {
        TResponse reply = null!;
        await RunAsync(permit, context, async call =>
        {
            await call.CheckAsync((IMessage)request);
            reply = await continuation(request, call);
            call.Filter((IMessage)reply);
        });
        return reply;
    }

    private async Task RunAsync(Permit permit, ServerCallContext context, Func<CheckedCall, Task> handle)
    {
        var rule = AccessRules.For(context.Method);
        if (permit.Grant is not { } grant)
        {
            await handle(new CheckedCall(context, permit, rule, context.CancellationToken));
            return;
        }

        await AdmitAsync(grant, rule, context);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken);
        var watching = CancelOnRejectionAsync(grant, end);
        try
        {
            await handle(new CheckedCall(context, permit, rule, end.Token));
        }
        catch (RpcException) when (end.IsCancellationRequested)
        {
            if (await watching is { } rejection)
            {
                throw rejection;
            }

            throw;
        }
        finally
        {
            await end.CancelAsync();
            await watching;
        }
    }

    private async Task AdmitAsync(Grant grant, AccessRule rule, ServerCallContext context)
    {
        RequireActive(grant, context);
        if (rule.Role is not { } role)
        {
            throw Permit.Denied(grant, "this call needs root on the node itself");
        }

        if (grant.Role < role || (rule.NeedsCluster && !grant.IsClusterWide))
        {
            throw Permit.Denied(
                grant,
                $"this needs the role {Grant.NameOf(role)}{(rule.NeedsCluster ? " for the cluster" : "")}"
            );
        }

        if (MethodAccess.IsWrite(context.Method))
        {
            // No change may be authorized by a state that lacks an acknowledged revocation or a new version of the component.
            await Reads.ConfirmPromptlyAsync(host.RequireSession(), context);
            RequireActive(grant, context);
        }
    }

    private void RequireActive(Grant grant, ServerCallContext context)
    {
        // The status stays available without a leader, because it explains the outage.
        if (Logins.FindRejection(grant, allowStale: context.Method == StatusMethod) is { } rejection)
        {
            throw rejection;
        }
    }

    private async Task<RpcException?> CancelOnRejectionAsync(Grant grant, CancellationTokenSource end)
    {
        while (true)
        {
            await Task.Delay(RecheckInterval, host.Clock, end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (end.IsCancellationRequested)
            {
                return null;
            }

            if (Logins.FindRejection(grant, allowStale: false) is { } rejection)
            {
                await end.CancelAsync();
                return rejection;
            }
        }
    }
}
