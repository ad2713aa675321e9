namespace Pryvd.Certificates;

/// <summary>How the certificate authority validates the names other than wildcards, which always need DNS.</summary>
internal enum Challenge
{
    Http,
    Dns,
}

/// <summary>The I/O of a <see cref="CertificateCheck"/>.</summary>
internal interface ICertificateTools
{
    /// <summary>Whether requests for the name reach the cluster's proxies.</summary>
    bool IsRouted(string host, int retries);

    /// <summary>Returns the time from which the authority wants a renewal (RFC 9773), or null if it names none.</summary>
    DateTimeOffset? FindRenewalTime(IssuedCertificate certificate);

    /// <param name="names">The first one becomes the common name.</param>
    OrderResult Order(IReadOnlyList<string> names, Challenge challenge);

    /// <summary>Makes the next order register at the authority again.</summary>
    void ForgetAccount();

    void SetVariable(string key, string value);

    void SetCertificate(string key, IssuedCertificate certificate);
}
