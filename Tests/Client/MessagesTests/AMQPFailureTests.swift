import Testing
import WarrenAMQPClient
import WarrenManagementModel

@testable import WarrenMessages

@Test(
    "a move that fails on the broker's certificate advises on certificates, and other failures do not",
    arguments: [
        (ClientError.untrustedCertificate, true), (.wrongHost("mq"), true),
        (.unreachable("certificate.example"), false),
    ])
func certificateAdvice(failure: ClientError, isAboutCertificate: Bool) {
    let error = EndpointError.unreachable("amqps://mq", reason: UnreachableReason(amqp: failure))
    #expect(error.message.contains("cacertfile") == isAboutCertificate)
}
