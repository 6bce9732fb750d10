namespace Millrace.Credentials.Http;

/// <inheritdoc cref="HttpOptions.BuffersDocuments"/>
internal sealed class DocumentBuffer(HttpMessageHandler inner, int maxBytes) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
            var isXml = response.Content.Headers.ContentType?.MediaType is "application/xml" or "text/xml";
            if (isXml || !response.IsSuccessStatusCode)
                await response.Content.LoadIntoBufferAsync(maxBytes, cancellationToken).ConfigureAwait(false);
            return response;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }
}
